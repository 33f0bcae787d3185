package riak

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"althing/server/objects"
)

// settingsPath has the settings of the cluster. It is also their path for roles.
const settingsPath = "/settings"

// shownSettings are objects.Settings as JSON.
type shownSettings struct {
	PlusAsSpace *bool `json:"plus_as_space"`
}

// settings answers requests for the settings of the cluster.
func (q *request) settings() {
	if !q.allows(http.MethodGet, http.MethodPut) || !q.may(settingsPath) {
		return
	}
	if q.reading() {
		if s, err := q.Settings.Settings(); err != nil {
			q.refuse(err)
		} else {
			q.json(http.StatusOK, shownSettings{&s.PlusAsSpace})
		}
		return
	}
	s, err := readSettings(q.r)
	if err == nil {
		err = q.Settings.SetSettings(q.ctx, s)
	}
	if err != nil {
		q.fault(err)
		return
	}
	q.done(http.StatusNoContent)
}

// readSettings returns the settings in the body of a PUT.
func readSettings(r *http.Request) (objects.Settings, error) {
	body, err := readBody(r)
	if err != nil {
		return objects.Settings{}, err
	}
	var sent shownSettings
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if d.Decode(&sent) != nil || sent.PlusAsSpace == nil || d.Decode(new(any)) != io.EOF {
		return objects.Settings{}, &problem{http.StatusBadRequest,
			`expected {"plus_as_space":true} or {"plus_as_space":false}`}
	}
	return objects.Settings{PlusAsSpace: *sent.PlusAsSpace}, nil
}

// plusAsSpace reports whether a plus sign in the path stands for a space. Other paths do not depend on the settings.
func (q *request) plusAsSpace() (bool, error) {
	if q.Settings == nil || !strings.Contains(q.r.URL.Path, "+") {
		return false, nil
	}
	s, err := q.Settings.Settings()
	return s.PlusAsSpace, err
}
