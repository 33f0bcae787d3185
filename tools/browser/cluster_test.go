package browser

import (
	"strings"
	"testing"
)

// TestCluster looks at three members that are well, at the metrics address of one of them.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := up(t)
	p := open(t, "http://"+c.Members[0].Metrics)
	p.says("All 3 members answer, and ")
	p.says("up to date")
	p.says(" leads in term ")
	p.until(`document.querySelectorAll('#members tbody tr').length === 3`)
	p.until(`!document.querySelector('#findings').innerText.includes('Running the checks')`)
	p.until(`document.querySelectorAll('figure').length === 4`)
	p.until(`document.querySelector('#zones').hidden`)   // no member has a zone
	p.until(`document.querySelector('#control').hidden`) // no member breaks another
	p.press("link", "Keys", enter)                       // they are at the address of clients
	p.until(`location.host === '` + c.Members[0].Client + `'`)
	p.says("No key has that prefix.")

	// A name that somebody else has made lead here could belong to a page that reads what is not for it.
	_, port, _ := strings.Cut(c.Members[0].Metrics, ":")
	p = open(t, "about:blank")
	p.expect("status of 421")
	p.visit("http://strange.localhost:" + port + "/page/")
	p.says("is not one that this server is known by")
}

// TestBreak breaks a cluster with the keyboard until nothing can be written, and heals it.
func TestBreak(t *testing.T) {
	t.Parallel()
	c := up(t)
	p := open(t, c.page)
	works := `/: [1-9]\d* succeeded, 0 failed/.test(document.querySelector('#load-text').innerText)`
	fails := `/: 0 succeeded, [1-9]/.test(document.querySelector('#load-text').innerText)`
	p.push("Partition: n1")
	p.says("n1 is partitioned from the majority.")
	p.until(`document.title.startsWith('Warning')`)
	p.until(`/partitioned\s+\d+ entr\w+ behind/.test(document.querySelector('#members').innerText)`)
	p.shoot("one-partitioned")
	p.push("Stop: n1")
	p.says("n1 is stopped.")
	p.says("n1: no answer. n2 and n3 answer, and ")
	p.until(works)
	p.shoot("one-stopped")
	p.push("Partition: n2")
	p.says("n2 is partitioned from the other members.")
	p.says("No leader has a quorum (2 of 3 members): writes wait.")
	p.until(fails)
	p.push("Stop: n2")
	p.says("n1 and n2: no answer. Only n3 is left of 3 members")
	p.shoot("majority-lost")
	p.push("Heal all")
	p.says("All faults are healed.")
	p.says("All 3 members answer")
	p.until(works)
	p.push("Slow its disk: n3")
	p.says("n3 has a slow disk.")
	p.says("slow disk")
	p.push("Restore its disk: n3")
	p.says("n3 has a fast disk again.")
	p.push("Stop the load")
	p.says("The client has stopped.")
}

// TestPause pauses a member that is a process of its own, and has the others go on.
func TestPause(t *testing.T) {
	t.Parallel()
	c := up(t, "--processes")
	p := open(t, c.page)
	p.push("Pause: n1")
	p.says("n1 is paused.")
	p.says("n1: no answer. n2 and n3 answer, and ")
	p.push("Resume: n1")
	p.says("All 3 members answer")
	p.push("Stop: n2")
	p.says("n2 is stopped.")
	p.push("Heal all")
	p.says("All 3 members answer")
}
