package browser

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// call asks the API of the first member. Its request and its answer are JSON.
func (c *cluster) call(t *testing.T, method, request string) map[string]any {
	t.Helper()
	r, err := http.Post("http://"+c.Members[0].Client+"/v3/"+method, "application/json", strings.NewReader(request))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %s %v", method, r.Status, b, err)
	}
	var answer map[string]any
	if err := json.Unmarshal(b, &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}

func (c *cluster) put(t *testing.T, key, value, lease string) {
	t.Helper()
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	c.call(t, "kv/put", fmt.Sprintf(`{"key":%q,"value":%q,"lease":%q}`, encode(key), encode(value), lease))
}

// hostile would run if any part of the page took it for markup.
const hostile = `<img src=x onerror=alert(1)><script>document.title='taken'</script>`

// TestKeys reads keys with their history and leases, as text, whatever they contain; then there are users, and the page
// asks who is there.
func TestKeys(t *testing.T) {
	t.Parallel()
	c := up(t, "--nodes=1")
	lease := c.call(t, "lease/grant", `{"TTL":"600"}`)["ID"].(string)
	c.put(t, "fruit/"+hostile, "green", "0")
	c.put(t, "fruit/"+hostile, hostile, lease)
	c.put(t, "fruit/\xff\x00", "binary", "0")
	c.put(t, "other", "value", "0")

	p := open(t, c.page)
	p.press("link", "Keys", enter)
	p.says("3 keys, at revision")
	p.says("600 s")
	p.enter("Key prefix", "fruit/")
	p.says("2 keys, at revision")
	p.says("66 72 75 69 74 2f ff 00")
	p.push("fruit/" + hostile)
	p.says("Version 2, revision")
	p.until(fmt.Sprintf(`[...document.querySelectorAll('pre')].some((e) => e.textContent === %q)`, hostile))
	p.push("Show the previous version")
	p.says("green")
	p.says("It was created in revision")
	p.until(`!document.querySelector('main img, main script') && document.title !== 'taken'`)
	p.shoot("keys")

	c.call(t, "auth/user/add", `{"name":"root","password":"secret"}`)
	c.call(t, "auth/role/add", `{"name":"root"}`)
	c.call(t, "auth/user/grant", `{"user":"root","role":"root"}`)
	c.call(t, "auth/enable", `{}`)
	p.expect("status of 400") // the API refuses whoever says no name,
	p.expect("status of 401") // or a wrong password
	p.do("load the page again", chromedp.Reload())
	p.says("Log in to see keys")
	p.shoot("login")
	p.enter("User", "root")
	p.says("You are not logged in: ")
	p.fill("Password", "secret")
	p.enter("User", "root")
	p.says("3 keys, at revision")
}

// TestTabs has eight tabs look at the cluster. Browsers open no more than six connections to a server.
func TestTabs(t *testing.T) {
	t.Parallel()
	c := up(t, "--nodes=1")
	first := open(t, c.page)
	for range 7 {
		first.beside(c.page).says("n1 runs alone")
	}
	first.push("Stop: n1")
	first.says("No member answers.")
}
