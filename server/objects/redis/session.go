package redis

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"althing/server/objects"
)

// Commands about the connection. They run while no other request of it does.

func ping(r *request) {
	if len(r.args) > 2 {
		r.fail(replyArity("ping"))
	} else if len(r.args) == 2 {
		r.bulk(r.args[1])
	} else {
		r.status("PONG")
	}
}

func echo(r *request) { r.bulk(r.args[1]) }

func quit(r *request) {
	r.quit = true
	r.ok()
}

func selectDB(r *request) {
	switch n, ok := r.integer(r.args[1]); {
	case !ok:
	case n != 0:
		r.fail("ERR DB index is out of range: there is only database 0")
	default:
		r.ok()
	}
}

// readonly replies as a Redis without cluster mode does.
func readonly(r *request) { r.fail("ERR This instance has cluster support disabled") }

// reset puts the connection into the state of a new one.
func reset(r *request) {
	r.c.user, r.c.v3, r.v3 = "", false, false
	r.c.tx, r.c.watched = nil, false
	r.c.setName("")
	r.status("RESET")
}

// usualUser is the name that Redis takes for AUTH with a password alone.
const usualUser = "default"

func auth(r *request) {
	name, password := usualUser, r.args[len(r.args)-1]
	if len(r.args) > 3 {
		r.fail(replySyntax)
		return
	}
	if len(r.args) == 3 {
		name = string(r.args[1])
	} else if !r.c.s.guard.Enabled() {
		r.fail("ERR AUTH <password> called without any password configured for the default user. " +
			"Are you sure your configuration is correct?")
		return
	}
	if r.login(name, string(password)) {
		r.ok()
	}
}

// login answers if it fails.
func (r *request) login(name, password string) bool {
	s := r.c.s
	if !s.guard.Enabled() {
		// Redis accepts any password for its default user, so that clients can get theirs before the server does. No
		// password was verified, so the connection has to log in again once authentication is enabled.
		if name != usualUser {
			r.fail(replyWrongPass)
			return false
		}
		r.c.user = ""
		return true
	}
	err := s.guard.Login(s.ctx, name, password)
	var refusal *objects.Refusal
	switch {
	case err == nil:
		r.c.user = name
		return true
	case errors.As(err, &refusal) && refusal.Why == objects.Denied:
		r.fail(replyWrongPass)
	default:
		r.fail(explain(err))
	}
	return false
}

// hello is HELLO [VERSION [AUTH USER PASSWORD] [SETNAME NAME]].
func hello(r *request) {
	v3 := r.c.v3
	if len(r.args) > 1 {
		n, ok := parseInt(r.args[1])
		if !ok {
			r.fail("ERR Protocol version is not an integer or out of range")
			return
		}
		if n != 2 && n != 3 {
			r.fail("NOPROTO unsupported protocol version")
			return
		}
		v3 = n == 3
	}
	name, named := "", false
	user, password := "", []byte(nil)
	for i := 2; i < len(r.args); i++ {
		switch word := strings.ToUpper(string(r.args[i])); {
		case word == "AUTH" && i+2 < len(r.args):
			user, password = string(r.args[i+1]), r.args[i+2]
			i += 2
		case word == "SETNAME" && i+1 < len(r.args):
			name, named = string(r.args[i+1]), true
			i++
		default:
			r.fail(fmt.Sprintf("ERR Syntax error in HELLO option '%.64s'", r.args[i]))
			return
		}
	}
	if named && !r.validName(name) || password != nil && !r.login(user, string(password)) {
		return
	}
	if r.c.s.guard.Enabled() && r.c.user == "" {
		r.fail("NOAUTH HELLO must be called with the client already authenticated, otherwise the " +
			"HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and " +
			"select the RESP protocol version at the same time")
		return
	}
	if named {
		r.c.setName(name)
	}
	r.c.v3, r.v3 = v3, v3
	version := int64(2)
	if v3 {
		version = 3
	}
	r.pairs(7)
	r.text("server")
	r.text("redis") // clients look for this word
	r.text("version")
	r.text(version7)
	r.text("proto")
	r.number(version)
	r.text("id")
	r.number(r.c.id)
	r.text("mode")
	r.text("standalone") // a client needs to know no other member
	r.text("role")
	r.text("master") // each member takes writes
	r.text("modules")
	r.array(0)
}

func (c *conn) setName(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name = name
}

// maxName bounds the names that a client gives itself and its library.
const maxName = 256

// validName answers if a name would break the lines of CLIENT LIST.
func (r *request) validName(name string) bool {
	if len(name) > maxName || strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c > '~' }) {
		r.fail("ERR Client names cannot contain spaces, newlines or special characters.")
		return false
	}
	return true
}

var checkClient = subcommands(map[string]int{"id": 2, "getname": 2, "info": 2, "list": -2, "setname": 3, "setinfo": 4})

func client(r *request) {
	switch strings.ToLower(string(r.args[1])) {
	case "id":
		r.number(r.c.id)
	case "getname":
		if r.c.name != "" {
			r.text(r.c.name)
		} else {
			r.null()
		}
	case "setname":
		if name := string(r.args[2]); r.validName(name) {
			r.c.setName(name)
			r.ok()
		}
	case "setinfo":
		r.setLibrary(strings.ToUpper(string(r.args[2])), string(r.args[3]))
	case "info":
		r.verbatim(r.c.describe() + "\n")
	case "list":
		if len(r.args) > 2 {
			r.fail("ERR CLIENT LIST takes no options here")
			return
		}
		var b strings.Builder
		for _, c := range r.c.s.clients() {
			b.WriteString(c.describe() + "\n")
		}
		r.verbatim(b.String())
	}
}

func (r *request) setLibrary(what, value string) {
	i := 0
	switch what {
	case "LIB-NAME":
	case "LIB-VER":
		i = 1
	default:
		r.fail(fmt.Sprintf("ERR Unrecognized option '%.64s'", what))
		return
	}
	if r.validName(value) {
		r.c.mu.Lock()
		r.c.library[i] = value
		r.c.mu.Unlock()
		r.ok()
	}
}

// describe returns a line of CLIENT LIST.
func (c *conn) describe() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprintf("id=%d addr=%s laddr=%s name=%s age=%d db=0 cmd=%s lib-name=%s lib-ver=%s", c.id,
		c.net.RemoteAddr(), c.net.LocalAddr(), c.name, int(time.Since(c.from).Seconds()), c.command, c.library[0],
		c.library[1])
}
