package e2e

import (
	"crypto/rand"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"althing/internal/freeport"
	"althing/internal/kubeapi"
	"althing/internal/testsuite"
)

var (
	kubeBin = flag.String("kube-bin", "", "the directory of kube-apiserver and kube-controller-manager")
	kubeS3  = flag.String("kube-s3", "", "s3://BUCKET?endpoint=URL of a server to use in place of gofakes3; "+
		"its access key and secret must be "+s3Login)
)

const (
	// The test deletes the first of these namespaces. Each has a deployment of some pods.
	deletedNamespace, otherNamespace = "shop", "blog"
	deploymentPods                   = 3

	controllerLease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
)

// TestKubernetesRestore: a namespace is deleted by mistake, and then all disks are lost. A restore from S3 gives the
// state just before the delete, and the control plane recovers without a restart.
func TestKubernetesRestore(t *testing.T) {
	if *kubeBin == "" {
		t.Skip("make kubernetes-restore installs what this test needs, and runs it")
	}
	t.Run("one group", func(t *testing.T) { restoreKubernetes(t) })
	t.Run("ranges", func(t *testing.T) {
		testsuite.Long(t)
		restoreKubernetes(t, "--ranges=4")
	})
}

func restoreKubernetes(t *testing.T, flags ...string) {
	began := time.Now()
	step := func(format string, args ...any) {
		t.Helper()
		t.Logf("%5.1f s: %s", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
	target := newEncryptedTarget(t, emptyS3Prefix(t))
	c := newCluster(t, 3, append(target.serveFlags(), flags...)...)
	cl := c.client()
	c.leader(cl)
	k := startControlPlane(t, c.clients)
	step("kube-apiserver is ready")
	secret := rand.Text()
	created := k.populate(testsuite.Size(300, 5000), secret)
	target.awaitRevision(currentRevision(t, cl))
	step("created %d objects", len(created))

	// The delete of a namespace begins with the write that marks it as terminating.
	point := k.call(http.MethodDelete, "/api/v1/namespaces/"+deletedNamespace, "").Metadata.Version - 1
	before := k.stateAt(point)
	k.requireUnchanged(before, created)
	k.call(http.MethodPost, "/api/v1/namespaces/"+otherNamespace+"/configmaps", `{"metadata":{"name":"later"}}`)
	await(t, "the namespace is gone", func() bool {
		err := k.client.Call(t.Context(), http.MethodGet, "/api/v1/namespaces/"+deletedNamespace, nil, nil)
		return hasStatus(err, http.StatusNotFound)
	})
	k.awaitInformers()
	target.awaitRevision(currentRevision(t, cl))
	last := currentRevision(t, cl)
	step("the namespace is deleted, and the backup has that")

	c.loseDisks()
	restored := target.restore(c, fmt.Sprint("--to-revision=", point))
	step("restored revision %d of %d as revision %d", restored.FileRevision, last, restored.Revision)
	if restored.Revision <= last {
		t.Fatal("the new cluster reuses revisions")
	}
	// Controllers write as soon as they can, so only the first revision has exactly the restored state.
	if d := k.stateAt(restored.Revision).diff(before); d != "" {
		t.Fatal("after the restore, ", d)
	}
	step("all %d objects are as before the delete", len(before))

	k.requireControllersWork(restored.Revision)
	k.awaitInformers()
	k.requireUnchanged(k.stateAt(currentRevision(t, cl)), created)
	step("the controllers and informers have recovered")
	target.awaitRevision(currentRevision(t, cl))
	if target.reveals("", secret) {
		t.Error("a Secret is readable in the bucket")
	}
}

// emptyS3Prefix returns a backup URL that has no objects.
func emptyS3Prefix(t *testing.T) string {
	if *kubeS3 != "" {
		u, err := url.Parse(*kubeS3)
		if err != nil || u.Scheme != "s3" || u.Query().Get("endpoint") == "" {
			t.Fatalf("-kube-s3 is %q: expected s3://BUCKET?endpoint=URL", *kubeS3)
		}
		return u.JoinPath(rand.Text()).String()
	}
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	return "s3://backups/kubernetes?endpoint=" + server.URL
}

// A controlPlane is kube-apiserver, kube-controller-manager with its default controllers, and some informers. Nothing
// restarts them.
type controlPlane struct {
	t         *testing.T
	client    *kubeapi.Client
	informers []*informer
}

func startControlPlane(t *testing.T, etcdURLs []string) *controlPlane {
	setup := sure(kubeapi.NewSetup(t.TempDir(), freeport.Addr(t), etcdURLs))
	k := &controlPlane{t: t, client: setup.Client}
	run(t, filepath.Join(*kubeBin, "kube-apiserver"), setup.Args...)
	await(t, "kube-apiserver is ready", func() bool {
		return k.client.Call(t.Context(), http.MethodGet, "/readyz", nil, nil) == nil
	})
	run(t, filepath.Join(*kubeBin, "kube-controller-manager"), "--kubeconfig="+setup.Kubeconfig, "--secure-port=0",
		"--flex-volume-plugin-dir="+t.TempDir(), "--kube-api-qps=200",
		// By default it exits after 10 s without its store, whatever the cause.
		"--leader-elect-renew-deadline=9m", "--leader-elect-lease-duration=10m")
	for _, plural := range []string{"namespaces", "configmaps", "secrets", "pods"} {
		k.informers = append(k.informers, startInformer(t, k.client, "/api/v1/"+plural))
	}
	return k
}

func (k *controlPlane) call(method, path, body string) (reply kubeObject) {
	k.t.Helper()
	if err := k.client.Call(k.t.Context(), method, path, []byte(body), &reply); err != nil {
		k.t.Fatal(err)
	}
	return reply
}

// populate creates the namespaces with their deployments, and n config maps and secrets. It returns the objects that no
// controller changes.
func (k *controlPlane) populate(n int, secret string) kubeObjects {
	const writers = 8
	created, namespaces := make(kubeObjects), []string{deletedNamespace, otherNamespace}
	for _, namespace := range namespaces {
		o := k.call(http.MethodPost, "/api/v1/namespaces", fmt.Sprintf(`{"metadata":{"name":%q}}`, namespace))
		created[o.key("/api/v1/namespaces")] = o
		k.call(http.MethodPost, "/apis/apps/v1/namespaces/"+namespace+"/deployments", fmt.Sprintf(
			`{"metadata":{"name":"web"},"spec":{"replicas":%d,"selector":{"matchLabels":{"app":"web"}},"template":
			{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"c","image":"none"}]}}}}`,
			deploymentPods))
	}
	var mu sync.Mutex
	var running sync.WaitGroup
	for first := range writers {
		running.Go(func() {
			for i := first; i < n; i += writers {
				plural, field, value := "configmaps", "data", strings.Repeat(rand.Text(), 40)
				if i%3 == 0 {
					plural, field, value = "secrets", "stringData", fmt.Sprint(secret, i)
				}
				var o kubeObject
				path := "/api/v1/namespaces/" + namespaces[i%2] + "/" + plural
				body := fmt.Appendf(nil, `{"metadata":{"name":"o%d"},%q:{"k":%q}}`, i, field, value)
				if err := k.client.Call(k.t.Context(), http.MethodPost, path, body, &o); err != nil {
					k.t.Error(err)
					return
				}
				mu.Lock()
				created[o.key("/api/v1/"+plural)] = o
				mu.Unlock()
			}
		})
	}
	if running.Wait(); k.t.Failed() {
		k.t.FailNow()
	}
	for _, namespace := range namespaces {
		k.awaitPods(namespace, deploymentPods)
	}
	return created
}

// stateAt returns all objects of all types at a revision.
func (k *controlPlane) stateAt(revision int64) kubeObjects {
	k.t.Helper()
	all, exactly := make(kubeObjects), fmt.Sprint("resourceVersionMatch=Exact&resourceVersion=", revision)
	var mu sync.Mutex
	var running sync.WaitGroup
	ctx := minutes(k.t)
	for _, collection := range sure(kubeCollections(ctx, k.client)) {
		running.Go(func() {
			objects, _, err := kubeList(ctx, k.client, collection, exactly)
			for err != nil && !hasStatus(err, http.StatusGone) && ctx.Err() == nil { // It may be reconnecting.
				time.Sleep(pollPause)
				objects, _, err = kubeList(ctx, k.client, collection, exactly)
			}
			if err != nil {
				k.t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(all, objects)
		})
	}
	if running.Wait(); k.t.Failed() {
		k.t.FailNow()
	}
	return all
}

// requireUnchanged checks that a state has some objects exactly as they were created.
func (k *controlPlane) requireUnchanged(state, created kubeObjects) {
	k.t.Helper()
	state = maps.Clone(state)
	maps.DeleteFunc(state, func(key string, _ kubeObject) bool { return created[key] == kubeObject{} })
	if d := state.diff(created); d != "" {
		k.t.Fatal("since their creation, ", d)
	}
}

// awaitPods waits until a namespace has n pods, and returns them.
func (k *controlPlane) awaitPods(namespace string, n int) (pods kubeObjects) {
	k.t.Helper()
	await(k.t, fmt.Sprintf("%s has %d pods", namespace, n), func() bool {
		pods, _, _ = kubeList(k.t.Context(), k.client, "/api/v1/namespaces/"+namespace+"/pods", "")
		return len(pods) == n
	})
	return pods
}

func (k *controlPlane) awaitInformers() {
	k.t.Helper()
	for _, in := range k.informers {
		eventually(k.t, in.diff)
	}
}

// requireControllersWork scales the restored deployments, and waits for writes of kube-controller-manager after a
// revision.
func (k *controlPlane) requireControllersWork(after int64) {
	k.t.Helper()
	// More than twice as many, because a controller whose cache still lacks the restored pods creates them again.
	const scaled = 2*deploymentPods + 1
	namespaces := []string{deletedNamespace, otherNamespace}
	for _, namespace := range namespaces {
		o := k.call(http.MethodPatch, "/apis/apps/v1/namespaces/"+namespace+"/deployments/web",
			fmt.Sprintf(`{"spec":{"replicas":%d}}`, scaled))
		if o.Metadata.Version <= after {
			k.t.Fatalf("a new write has resource version %d, want one above %d", o.Metadata.Version, after)
		}
	}
	for _, namespace := range namespaces {
		pods := k.awaitPods(namespace, scaled)
		maps.DeleteFunc(pods, func(_ string, o kubeObject) bool { return o.Metadata.Version > after })
		if len(pods) > deploymentPods {
			k.t.Fatalf("%d pods of %s have resource versions of the old cluster", len(pods), namespace)
		}
		k.t.Logf("%s has %d pods, %d of them from before the restore", namespace, scaled, len(pods))
	}
	await(k.t, "kube-controller-manager renews its lease", func() bool {
		return k.call(http.MethodGet, controllerLease, "").Metadata.Version > after
	})
}
