package main

import (
	"fmt"
	"regexp"
	"strings"

	"modernc.org/sqlite"
)

// A mode says whose SQL the connection is running.
type mode int

const (
	internal  mode = iota // the machine's own statements
	executing             // a replicated command
	querying              // a client's read, which runs at one member only
)

// impureFunctions depend on the clock, the time zone, a random source, the history of the connection, or the build.
// They are replaced by functions that fail, because the authorizer does not see a call in a DEFAULT clause.
var impureFunctions = []string{
	"random", "randomblob",
	"current_date", "current_time", "current_timestamp",
	"date", "time", "datetime", "julianday", "unixepoch", "strftime", "timediff",
	"changes", "total_changes", "last_insert_rowid",
	"sqlite_version", "sqlite_source_id", "sqlite_compileoption_get", "sqlite_compileoption_used", "sqlite_offset",
	"fts5_source_id", "fts5_locale", "load_extension",
}

// refusedKeywords are invisible to the authorizer. OR ROLLBACK, ON CONFLICT ROLLBACK and RAISE(ROLLBACK) would undo all
// commands since the member's last checkpoint. An exhausted AUTOINCREMENT cannot be told from a full disk, so it would
// stop every member.
var refusedKeywords = regexp.MustCompile(`(?i)\b(rollback|autoincrement)\b`)

// checkText refuses what authorize cannot. It does not parse, so it also refuses the keywords in literals and comments.
func checkText(sql string) error {
	if strings.ContainsRune(sql, 0) {
		return rejectf("the SQL contains a NUL character")
	}
	if keyword := refusedKeywords.FindString(sql); keyword != "" {
		return rejectf("%s is not supported; if it is data, pass it as an argument", strings.ToUpper(keyword))
	}
	return nil
}

func impureFunctionError(name string) error {
	return fmt.Errorf("%s() may differ between members: pass its value as an argument", name)
}

// authorize is the SQLite authorizer. Whatever it does not list is denied, which covers transaction control, ATTACH,
// VACUUM, ANALYZE, temporary objects and virtual tables.
func (m mode) authorize(action sqlite.AuthorizerActionCode, arg1, arg2, database string) sqlite.AuthorizerReturnCode {
	if m == internal {
		return sqlite.AuthorizerOK
	}
	arg1, arg2 = strings.ToLower(arg1), strings.ToLower(arg2)
	if isLocalTable(arg1) || isLocalTable(arg2) {
		return sqlite.AuthorizerDeny
	}
	allowed := false
	switch action {
	case sqlite.AuthRead:
		if arg1 == "sqlite_master" && arg2 == "rootpage" { // Page numbers differ between members, and read as NULL.
			return sqlite.AuthorizerIgnore
		}
		allowed = true
	case sqlite.AuthSelect, sqlite.AuthFunction:
		allowed = true
	case sqlite.AuthPragma: // ALTER TABLE runs quick_check.
		allowed = arg1 == "table_info" || arg1 == "quick_check"
	case sqlite.AuthRecursive: // It need not end. A command has no timeout, and a query has one only between rows.
	case sqlite.AuthUpdate, sqlite.AuthDelete, sqlite.AuthAlterTable, sqlite.AuthReindex,
		sqlite.AuthDropTable, sqlite.AuthDropIndex, sqlite.AuthDropView, sqlite.AuthDropTrigger:
		allowed = m == executing
	case sqlite.AuthInsert,
		sqlite.AuthCreateTable, sqlite.AuthCreateIndex, sqlite.AuthCreateView, sqlite.AuthCreateTrigger:
		allowed = m == executing && database == "main"
	}
	if allowed {
		return sqlite.AuthorizerOK
	}
	return sqlite.AuthorizerDeny
}

// isLocalTable reports whether the contents of a table differ between members.
func isLocalTable(name string) bool {
	return name == markTable || name == "sqlite_dbpage" || name == "dbstat"
}
