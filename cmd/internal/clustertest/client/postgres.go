package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"althing/cmd/internal/clustertest/testfile"
)

// A postgresConn keeps all data in one table of keys and values. Each operation is one explicit transaction.
type postgresConn struct {
	*Config
	conn *pgconn.PgConn
	// warning is set if the server stopped waiting for a synchronous standby. It then reports the commit as
	// successful, although a failover can lose it.
	warning string
}

func openPostgres(ctx context.Context, c *Config) (Conn, error) {
	conn, err := findPrimary(ctx, c, dialPostgres)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	// Every connection checks, because a failover can lose the table.
	_, err = conn.(*postgresConn).query(ctx,
		"CREATE TABLE IF NOT EXISTS %s (key text PRIMARY KEY, value text NOT NULL, expires timestamptz)")
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("create the table %s: %w", c.Table, err)
	}
	return conn, nil
}

func dialPostgres(ctx context.Context, c *Config, n Node) (Conn, error) {
	url := n.Endpoint
	if !strings.Contains(url, "://") {
		url = "postgres://postgres@" + url + "/postgres?sslmode=disable"
	}
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return nil, Fatal{err}
	}
	p := &postgresConn{Config: c}
	config.User, config.Password = cmp.Or(c.User, config.User), cmp.Or(c.Password, config.Password)
	config.Database = cmp.Or(c.Database, config.Database)
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	config.RuntimeParams["client_min_messages"] = "warning"
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.Routine == "SyncRepWaitForLSN" { // The message depends on the locale.
			p.warning = n.Message
		}
	}
	if c.Dial != nil {
		config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			return c.Dial(ctx, network, address)
		}
	}
	if c.TLS != nil {
		config.TLSConfig, config.Fallbacks = c.TLS.Clone(), nil
		config.TLSConfig.ServerName = config.Host
	}
	if p.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *postgresConn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	p.conn.Close(ctx)
}

func (p *postgresConn) Clean(ctx context.Context) error {
	_, err := p.query(ctx, "DROP TABLE %s")
	return err
}

// query executes a statement, in which %s is the table, and returns the first column of its result.
func (p *postgresConn) query(ctx context.Context, sql string, arguments ...any) (column []string, err error) {
	var parameters [][]byte
	for _, a := range arguments {
		parameters = append(parameters, fmt.Append(nil, a))
	}
	r := p.conn.ExecParams(ctx, strings.ReplaceAll(sql, "%s", p.Table), parameters, nil, nil, nil).Read()
	for _, row := range r.Rows {
		column = append(column, string(row[0]))
	}
	return column, r.Err
}

func (p *postgresConn) Do(ctx context.Context, op Op) (result any, err error) {
	p.warning = ""
	if _, err = p.query(ctx, "BEGIN ISOLATION LEVEL "+strings.ReplaceAll(p.Isolation, "-", " ")); err == nil {
		result, err = p.execute(ctx, op)
	}
	committing := err == nil
	if committing {
		_, err = p.query(ctx, "COMMIT")
	}
	server, answered := errors.AsType[*pgconn.PgError](err)
	switch {
	case p.warning != "":
		return nil, errors.New(p.warning)
	// conflict, deadlock
	case errors.Is(err, ErrRefused), answered && (server.Code == "40001" || server.Code == "40P01"):
		if _, err := p.query(ctx, "ROLLBACK"); err != nil {
			return nil, err
		}
		return nil, ErrRefused
	case answered && !committing && server.SeverityUnlocalized == "ERROR":
		return nil, Failure{err}
	}
	return result, err
}

const (
	selectValue = "SELECT value FROM %s WHERE key = $1"
	upsert      = "INSERT INTO %s AS t (key, value) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = "
	assign      = upsert + "$2"
)

func (p *postgresConn) execute(ctx context.Context, op Op) (result any, err error) {
	switch op.F {
	case "read":
		return p.read(ctx, op.Key)
	case "write":
		_, err = p.query(ctx, assign, op.Key, op.Value)
	case "cas":
		_, err = p.conditional(ctx, "UPDATE %s SET value = $3 WHERE key = $1 AND value = $2", op.Key,
			op.Value.(Swap)[0], op.Value.(Swap)[1])
	case "add":
		if p.Workload == testfile.Set {
			_, err = p.query(ctx, assign, fmt.Sprint(op.Key, "/", op.Value), op.Value)
		} else {
			_, err = p.query(ctx, upsert+"(t.value::bigint + excluded.value::bigint)::text", op.Key, op.Value)
		}
	case "init":
		for account, balance := range op.Value.(Balances) {
			if _, err = p.query(ctx, assign, op.Key+"/"+account, balance); err != nil {
				break
			}
		}
	case "transfer":
		err = p.transfer(ctx, op.Key, op.Value.(Transfer))
	case "txn":
		return p.transact(ctx, slices.Clone(op.Value.([]Action)))
	case "acquire":
		return p.conditional(ctx, "INSERT INTO %s AS t VALUES ($1, '1', clock_timestamp() + $2::interval) "+
			"ON CONFLICT (key) DO UPDATE SET value = (t.value::bigint + 1)::text, expires = excluded.expires "+
			"WHERE t.expires < clock_timestamp()", op.Key, fmt.Sprint(op.Value, " milliseconds"))
	case "release":
		_, err = p.conditional(ctx, "UPDATE %s SET expires = '2000-01-01' WHERE key = $1 AND value = $2", op.Key,
			op.Value)
	}
	return nil, err
}

// conditional returns the new value of the row that a statement changes, or ErrRefused if it changes none.
func (p *postgresConn) conditional(ctx context.Context, sql string, arguments ...any) (any, error) {
	changed, err := p.query(ctx, sql+" RETURNING value", arguments...)
	if err != nil {
		return nil, err
	}
	if len(changed) == 0 {
		return nil, ErrRefused
	}
	return parse(changed[0]), nil
}

func (p *postgresConn) read(ctx context.Context, key string) (any, error) {
	switch p.Workload {
	case testfile.Set:
		elements, err := p.query(ctx, "SELECT value FROM %s WHERE key LIKE $1", key+"/%")
		return parseAll(elements), err
	case testfile.Bank:
		rows, err := p.query(ctx, "SELECT key || '=' || value FROM %s WHERE key LIKE $1", key+"/%")
		all := Balances{}
		for _, row := range rows {
			account, balance, _ := strings.Cut(strings.TrimPrefix(row, key+"/"), "=")
			all[account] = parse(balance)
		}
		return all, err
	}
	value, err := p.query(ctx, selectValue, key)
	if len(value) == 0 {
		return nil, err
	}
	return parse(value[0]), err
}

// transfer computes the new balances in the client, as applications do, so it relies on the isolation level.
func (p *postgresConn) transfer(ctx context.Context, bank string, t Transfer) error {
	keys, stored := []string{bank + "/" + t.From, bank + "/" + t.To}, make([]string, 2)
	for i, key := range keys {
		value, err := p.query(ctx, selectValue, key)
		if err != nil {
			return err
		}
		stored[i] = strings.Join(value, "")
	}
	from, to, err := move(t, stored[0], stored[1])
	updated := map[string]int64{keys[0]: from, keys[1]: to}
	slices.Sort(keys) // One order of locks avoids deadlocks.
	for _, key := range keys {
		if err == nil {
			_, err = p.query(ctx, assign, key, updated[key])
		}
	}
	return err
}

func (p *postgresConn) transact(ctx context.Context, actions []Action) (_ any, err error) {
	for i, a := range actions {
		if a.appends() {
			_, err = p.query(ctx, upsert+"t.value || ' ' || $2", a.key(), a[2])
		} else {
			var list []string
			list, err = p.query(ctx, selectValue, a.key())
			actions[i][2] = parseAll(strings.Fields(strings.Join(list, "")))
		}
		if err != nil {
			return nil, err
		}
	}
	return actions, nil
}
