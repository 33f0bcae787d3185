package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"althing"
)

// queryTimeout bounds the execution of a query, during which this member applies no commands. The driver interrupts the
// search for the first row, and afterwards notices the timeout only between rows.
const queryTimeout = 2 * time.Second

// An api is the HTTP interface of one member.
type api struct {
	replica *althing.Replica
	machine *machine
}

// A problem is the body of a response that reports an error.
type problem struct {
	Error string       `json:"error"`
	Code  althing.Code `json:"code,omitempty"`
	// MaybeApplied means that it is safe to repeat the request only with its idempotency key.
	MaybeApplied bool `json:"maybe_applied,omitempty"`
}

func (a api) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /execute", endpoint(a.execute))
	mux.Handle("POST /query", endpoint(a.query))
	mux.Handle("GET /status", endpoint(a.status))
	mux.Handle("POST /members", changeMember(a.replica.AddMember))
	mux.Handle("POST /members/replace", changeMember(a.replica.ReplaceMember))
	return http.NewCrossOriginProtection().Handler(mux)
}

// execute replicates the body as it is, so that a retry with the same key is the same command.
func (a api) execute(r *http.Request, body []byte) (any, error) {
	var options []althing.Option
	if key := r.Header.Get("Idempotency-Key"); key != "" {
		options = append(options, althing.WithKey(key))
	}
	result, err := a.replica.Do(r.Context(), body, options...)
	if err != nil {
		return nil, err
	}
	var o outcome
	if err := json.Unmarshal(result, &o); err != nil {
		return nil, err
	}
	if o.Error != "" {
		return nil, rejection(o.Error)
	}
	return o, nil
}

func (a api) query(r *http.Request, body []byte) (any, error) {
	var s statement
	if err := decode(body, &s); err != nil {
		return nil, err
	}
	var result table
	var queryErr error
	err := a.replica.Read(r.Context(), func() {
		ctx, cancel := context.WithTimeout(r.Context(), queryTimeout)
		defer cancel()
		result, queryErr = a.machine.Query(ctx, s)
	})
	if interrupted(queryErr) {
		return nil, &althing.Error{Code: althing.ErrTimeout, Cause: queryErr}
	}
	return result, errors.Join(err, queryErr)
}

func (a api) status(*http.Request, []byte) (any, error) { return a.replica.Status(), nil }

func changeMember(change func(context.Context, althing.Member, ...althing.ChangeOption) error) endpoint {
	return func(r *http.Request, body []byte) (any, error) {
		var m althing.Member
		if err := decode(body, &m); err != nil {
			return nil, err
		}
		return struct{}{}, change(r.Context(), m)
	}
}

// An endpoint answers a request with a value for JSON, or with an error.
type endpoint func(r *http.Request, body []byte) (any, error)

func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var response any
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, althing.MaxCommandBytes))
	if err != nil {
		err = rejectf("read the request, which may have up to %d bytes: %v", althing.MaxCommandBytes, err)
	} else {
		response, err = e(r, body)
	}
	status := http.StatusOK
	if err != nil {
		status, response = describe(err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(response) // It fails only if the client has gone.
}

func describe(err error) (status int, p problem) {
	p.Error = err.Error()
	e, ok := errors.AsType[*althing.Error](err)
	switch {
	case isRejection(err):
		return http.StatusBadRequest, p
	case !ok:
		return http.StatusInternalServerError, p
	}
	p.Code, p.MaybeApplied = e.Code, e.MaybeApplied
	if e.Code.Retryable() || e.MaybeApplied || errors.Is(err, althing.ErrClosed) {
		return http.StatusServiceUnavailable, p
	}
	return http.StatusConflict, p
}
