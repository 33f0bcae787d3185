package telemetry

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"path"
	"strings"
)

// etcdTime is how etcd writes a time.
const etcdTime = "2006-01-02T15:04:05.000000Z0700"

// An etcdHandler writes a Journal's lines with the keys that programs know from the log of etcd:
//
//	{"ts":"2026-01-02T15:04:05.000000Z","caller":"member/member.go:80","level":"info","msg":"serving clients"…}
type etcdHandler struct{ slog.Handler }

func newEtcdHandler(w io.Writer, level slog.Leveler) slog.Handler {
	return etcdHandler{slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, AddSource: true, ReplaceAttr: asEtcd})}
}

func (h etcdHandler) Handle(ctx context.Context, r slog.Record) error {
	line := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	r.Attrs(func(a slog.Attr) bool {
		switch {
		case a.Key == "event":
			line.AddAttrs(a)
		case a.Key == "context" && a.Value.Kind() == slog.KindGroup:
			line.AddAttrs(slog.GroupAttrs("", a.Value.Group()...)) // without a name, it is no object of its own
		}
		return true
	})
	return h.Handler.Handle(ctx, line)
}

// asEtcd gives the keys and values that slog makes the form that they have in etcd.
func asEtcd(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 {
		return a
	}
	switch v := a.Value.Any().(type) {
	case slog.Level:
		if a.Key == slog.LevelKey {
			return slog.String("level", strings.ToLower(v.String()))
		}
	case *slog.Source:
		dir, file := path.Split(v.File)
		return slog.String("caller", fmt.Sprintf("%s/%s:%d", path.Base(dir), file, v.Line))
	}
	if a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime {
		return slog.String("ts", a.Value.Time().UTC().Format(etcdTime))
	}
	return a
}
