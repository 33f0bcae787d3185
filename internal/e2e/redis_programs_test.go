package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// A redisApplication is a program in testdata that uses a Redis library. It works in rounds at each member, whose
// addresses are its arguments, and prints "ok MEMBER" or "failed MEMBER" after each. On SIGTERM it checks its ledger of
// acknowledged writes at every member, and prints "verified" if all is there.
type redisApplication struct {
	name string
	*program
}

// awaitRounds waits until each application has printed a result so many more times for each of the members.
func awaitRounds(t *testing.T, apps []redisApplication, result string, rounds int, members ...int) {
	t.Helper()
	count := func(app redisApplication, member int) int {
		return strings.Count(app.out.text(), fmt.Sprintf("%s %d\n", result, member))
	}
	goals := map[[2]int]int{}
	for i, app := range apps {
		for _, member := range members {
			goals[[2]int{i, member}] = count(app, member) + rounds
		}
	}
	eventually(t, func(context.Context) string {
		for at, goal := range goals {
			app := apps[at[0]]
			select {
			case <-app.done:
				t.Fatalf("%s has exited", app.name)
			default:
			}
			if count(app, at[1]) < goal {
				return fmt.Sprintf("%s has too few rounds at m%d with the result %q", app.name, at[1], result)
			}
		}
		return ""
	})
}

// TestProgramRedisApplications runs connect-redis, keyv and redis-py through a crash and a partition.
func TestProgramRedisApplications(t *testing.T) {
	const python, pipelines = "/usr/bin/python3", "testdata/pipelines.py"
	needs(t, "node", python, "redis-cli")
	t.Parallel()
	c := planRedisCluster(t, 3)
	network := c.relayPeers()
	c.startAll()
	if out, err := exec.Command(python, pipelines, "--refused", c.addrs[0]).CombinedOutput(); err != nil {
		t.Fatalf("pipelines without non_atomic_multi: %v\n%s", err, out)
	}
	c.allowCrossKey()
	launch := func(interpreter, script string) redisApplication {
		return redisApplication{script, run(t, interpreter, append([]string{script}, c.addrs...)...)}
	}
	apps := []redisApplication{launch("node", "testdata/node/sessions.mjs"), launch("node", "testdata/node/cache.mjs"),
		launch(python, pipelines)}
	const rounds = 5
	awaitRounds(t, apps, "ok", rounds, 0, 1, 2)

	c.members[0].kill()
	awaitRounds(t, apps, "ok", rounds, 1, 2)
	c.start(0)
	awaitRounds(t, apps, "ok", rounds, 0, 1, 2)

	network.isolate(1)
	awaitRounds(t, apps, "failed", 1, 1)
	awaitRounds(t, apps, "ok", rounds, 0, 2)
	network.heal()
	awaitRounds(t, apps, "ok", rounds, 0, 1, 2)

	for _, app := range apps {
		if err := app.cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	for _, app := range apps {
		app.await("verified ")
		<-app.done
		t.Log(app.name, regexp.MustCompile("verified .*").FindString(app.out.text()))
	}
	out, err := exec.Command("redis-cli", "-u", "redis://"+c.addrs[0], "--bigkeys").CombinedOutput()
	if err != nil || !strings.Contains(string(out), `Biggest    set found '"orders"'`) {
		t.Errorf("redis-cli --bigkeys: %v\n%s", err, out)
	}
}
