package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"althing"
	"althing/althingtest"
)

func open(dir string) (*machine, error) { return newMachine(dir, slog.New(slog.DiscardHandler)), nil }

func command(sql ...string) []byte {
	statements := make([]statement, len(sql))
	for i := range sql {
		statements[i].SQL = sql[i]
	}
	cmd, _ := json.Marshal(statements)
	return cmd
}

// populated returns a machine whose table t has one row, in the open transaction.
func populated(t *testing.T) *machine {
	t.Helper()
	m, _ := open(t.TempDir())
	t.Cleanup(func() { m.Close() })
	if _, err := m.Recover(); err != nil {
		t.Fatal(err)
	}
	mustApply(t, m, "CREATE TABLE t (k INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES (1, 'one')")
	return m
}

func apply(t *testing.T, m *machine, cmd []byte) (o outcome) {
	t.Helper()
	if err := json.Unmarshal(m.Apply(cmd), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func mustApply(t *testing.T, m *machine, sql ...string) {
	t.Helper()
	if o := apply(t, m, command(sql...)); o.Error != "" {
		t.Fatalf("%q: %s", sql, o.Error)
	}
}

func TestMachineUnderFaults(t *testing.T) {
	templates := []string{
		"CREATE TABLE IF NOT EXISTS t%d (k UNIQUE, v DEFAULT %d)",
		"CREATE TABLE IF NOT EXISTS t%d (k PRIMARY KEY, v DEFAULT %d) WITHOUT ROWID",
		"INSERT INTO t%d (k) VALUES (%d) RETURNING *",
		"REPLACE INTO t%d VALUES (%d, zeroblob(5000))",
		"INSERT OR ROLLBACK INTO t%d (k) VALUES (%d)",
		"INSERT INTO t%d VALUES (%d, random())",
		"UPDATE OR FAIL t%d SET k = k + %d RETURNING k",
		"DELETE FROM t%d WHERE k = %d",
		"CREATE INDEX i%[2]d ON t%[1]d (v)",
		"DROP TABLE t%d -- %d",
		"SELECT %d, %d, * FROM sqlite_schema",
	}
	althingtest.Check(t, althingtest.Spec[*machine]{
		Open: open,
		Command: func(r *rand.Rand) []byte {
			sql := make([]string, 1+r.IntN(2))
			for i := range sql {
				sql[i] = fmt.Sprintf(templates[r.IntN(len(templates))], r.IntN(2), r.IntN(4))
			}
			return command(sql...)
		},
		View: func(m *machine) any {
			var contents strings.Builder
			if err := m.db.dump(&contents); err != nil {
				panic(err)
			}
			return contents.String()
		},
		Runs: 5,
	})
}

func TestRefusedCommandsChangeNothing(t *testing.T) {
	m := populated(t)
	before := m.Digest()
	refused := []string{
		"INSERT INTO t VALUES (1, 'duplicate')", "INSERT INTO t VALUES ('text', 0)", "nonsense", "SELECT 1\x00",
		"SELECT ?", "SELECT :name", "SELECT 1e999", "SELECT zeroblob(2000000)", "SELECT length(zeroblob(20000000))",
		"SELECT random()", "SELECT RandomBlob(4)", "SELECT date('now')", "SELECT unixepoch()", "SELECT CURRENT_TIME",
		"SELECT last_insert_rowid()", "SELECT changes()", "SELECT total_changes()", "SELECT sqlite_offset(v) FROM t",
		"CREATE TABLE d (a, b DEFAULT CURRENT_TIMESTAMP); INSERT INTO d (a) VALUES (1)",
		"CREATE TABLE d (a, b DEFAULT (random())); INSERT INTO d (a) VALUES (1)",
		"CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT random(); END; DELETE FROM t",
		"BEGIN", "COMMIT", "END", "ROLLBACK", "SAVEPOINT s", "RELEASE command", "SELECT 1; COMMIT",
		"INSERT OR/**/Rollback INTO t VALUES (1, 0)", "CREATE TABLE d (a UNIQUE ON CONFLICT ROLLBACK)",
		"CREATE TABLE d (a INTEGER PRIMARY KEY AUTOINCREMENT)",
		"ATTACH ':memory:' AS other", "VACUUM", "ANALYZE", "PRAGMA foreign_keys = ON",
		"SELECT * FROM pragma_page_count",
		"CREATE TEMP TABLE d (a)", "CREATE TABLE temp.d (a)", "CREATE VIEW temp.d AS SELECT 1",
		"CREATE TRIGGER temp.g AFTER DELETE ON t BEGIN SELECT 1; END", "CREATE VIRTUAL TABLE d USING fts5(a)",
		"SELECT count(*) FROM DBSTAT", "SELECT data FROM sqlite_dbpage", "UPDATE sqlite_schema SET sql = ''",
		"SELECT * FROM althing_mark", "DROP TABLE Althing_Mark", "ALTER TABLE althing_mark RENAME TO d",
		"CREATE TRIGGER g AFTER UPDATE ON althing_mark BEGIN DELETE FROM t; END",
		"WITH c(n) AS (SELECT 1 UNION ALL SELECT n FROM c) SELECT count(*) FROM c",
	}
	commands := [][]byte{nil, []byte(`{}`), []byte(`[] []`), []byte(`[{"sql": "SELECT ?", "args": [[]]}]`)}
	for _, sql := range refused {
		commands = append(commands, command("INSERT INTO t (v) VALUES ('undone')", sql))
	}
	for _, cmd := range commands {
		if o := apply(t, m, cmd); o.Error == "" {
			t.Errorf("%s was accepted", cmd)
		}
		if !bytes.Equal(m.Digest(), before) {
			t.Fatalf("%s changed the database", cmd)
		}
	}
}

func TestAcceptedCommandsChangeTheDigest(t *testing.T) {
	m := populated(t)
	for _, sql := range []string{
		"INSERT INTO t (v) SELECT value FROM json_each('[2, 3]')",
		"UPDATE t SET v = 2.0 WHERE v = 2",
		"ALTER TABLE t ADD COLUMN date DATE CHECK (date <> '')",
		"UPDATE t SET date = '2020-01-01'",
		"UPDATE t SET date = '2020-01-01 00:00:00'",
		"CREATE INDEX i ON t (v)",
		"CREATE VIEW w AS SELECT v FROM t",
		"CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, 'no'); END",
		`ALTER TABLE t RENAME TO "a ""b"`,
		`DROP TABLE "a ""b"`,
	} {
		before := m.Digest()
		if mustApply(t, m, sql, "", "-- nothing"); bytes.Equal(m.Digest(), before) {
			t.Errorf("%s left the digest unchanged", sql)
		}
	}
}

func TestQueriesChangeNothing(t *testing.T) {
	m := populated(t)
	before := m.Digest()
	for _, sql := range []string{
		"DELETE FROM t", "SELECT 1; DELETE FROM t", "WITH c AS (SELECT 1) UPDATE t SET v = 0 RETURNING v",
		"INSERT INTO t (v) VALUES (0)", "DROP TABLE t", "CREATE TEMP TABLE d (a)", "COMMIT", "PRAGMA query_only = ON",
	} {
		if _, err := m.Query(t.Context(), statement{SQL: sql}); !isRejection(err) {
			t.Errorf("%s: got %v, want a rejection", sql, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	hugeJoin := "SELECT count(*) FROM t" + strings.Repeat(", json_each('[1, 2, 3, 4]')", 30)
	if _, err := m.Query(ctx, statement{SQL: hugeJoin}); !interrupted(err) {
		t.Errorf("a slow query: got %v, want an interruption", err)
	}
	if !bytes.Equal(m.Digest(), before) {
		t.Error("the database has changed")
	}
}

func TestArgumentsKeepTheirTypes(t *testing.T) {
	const cmd = `[{"sql": "SELECT ? a, ? b, ? c, ? d", "args": [9007199254740993, 0.5, "1", null]}]`
	const want = `{"results":[{"columns":["a","b","c","d"],"rows":[[9007199254740993,0.5,"1",null]]}]}`
	if got := populated(t).Apply([]byte(cmd)); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRestoreDropsTheForeignMark(t *testing.T) {
	from, to := populated(t), populated(t)
	var snapshot bytes.Buffer
	err := errors.Join(from.Checkpoint([]byte("foreign")), from.Snapshot(&snapshot), to.Restore(&snapshot))
	if err != nil {
		t.Fatal(err)
	}
	if mark, err := to.Recover(); mark != nil || err != nil {
		t.Errorf("Recover returned %q, %v; want no mark", mark, err)
	}
}

func TestStorageErrorStopsTheReplica(t *testing.T) {
	for name, damage := range map[string]func(*machine) error{
		"full disk": func(m *machine) error { return m.db.exec("PRAGMA max_page_count = 1") },
		"I/O error": func(m *machine) error { // The first write cannot create the journal.
			return errors.Join(m.db.exec("COMMIT; BEGIN"), os.Symlink("missing/journal", m.path+"-journal"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := althingtest.StartCluster(t, althingtest.ClusterConfig[*machine]{Open: open, Members: 1})
			r := c.Replica(c.Leader())
			var damageErr error
			err := r.Read(t.Context(), func() { damageErr = damage(c.Machine("a")) })
			if err := errors.Join(err, damageErr); err != nil {
				t.Fatal(err)
			}
			result, err := r.Do(t.Context(), command("CREATE TABLE t AS SELECT zeroblob(100000)"))
			if !errors.Is(err, althing.ErrUnknownOutcome) {
				t.Fatalf("got %s, %v; want an unknown outcome", result, err)
			}
			if <-r.Done(); !strings.Contains(r.Err().Error(), "db.sqlite has failed") {
				t.Errorf("the replica stopped with %v", r.Err())
			}
		})
	}
}
