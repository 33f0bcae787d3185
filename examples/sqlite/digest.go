package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
)

// dumpQueries yields a query for each table, which selects its rows in storage order. The unary plus keeps the driver
// from parsing the text in a DATE column, which would make different values equal.
const dumpQueries = `
	SELECT format('SELECT %s%s FROM "%w" NOT INDEXED', iif(t.wr, '', '_rowid_, '),
		(SELECT group_concat(format('+"%w"', c.name), ', ' ORDER BY c.cid) FROM pragma_table_info(t.name) AS c), t.name)
	FROM pragma_table_list AS t
	WHERE t.schema = 'main' AND t.type = 'table' AND t.name NOT IN ('sqlite_schema', '` + markTable + `')
	ORDER BY t.name`

// Digest implements althing.Digester. It hashes the schema and the rows. The pages of equal databases differ, because
// each member writes its own marks.
func (m *machine) Digest() []byte {
	sum := sha256.New()
	if err := m.guard(func() error { return m.db.dump(sum) }); err != nil {
		panic(err)
	}
	return sum.Sum(nil)
}

// dump writes the replicated contents in a canonical form.
func (db *database) dump(w io.Writer) error {
	ctx := context.Background()
	queries := []string{"SELECT type, name, sql FROM sqlite_schema ORDER BY type, name"}
	_, err := db.each(ctx, func(row []any) error {
		queries = append(queries, row[0].(string))
		return nil
	}, dumpQueries)
	if err != nil {
		return err
	}
	for _, query := range queries {
		_, err := db.each(ctx, func(row []any) error { return dumpRow(w, row) }, query)
		if err == nil {
			_, err = io.WriteString(w, "end\n")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func dumpRow(w io.Writer, row []any) (err error) {
	for _, value := range row {
		if blob, ok := value.([]byte); ok {
			_, err = fmt.Fprintf(w, "blob %d %s\n", len(blob), blob)
		} else {
			_, err = fmt.Fprintf(w, "%T %#[1]v\n", value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
