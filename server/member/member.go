package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"althing/internal/signing"
	"althing/internal/tlsconfig"
	"althing/process"
	"althing/protocol/nakamoto"
	"althing/protocol/raft"
	"althing/server/dashboard"
	"althing/server/etcd"
	"althing/server/etcd/token"
	"althing/server/gateway"
	"althing/server/grpcserver"
	"althing/server/kv"
	"althing/server/mode/sharded"
	"althing/server/node"
	"althing/server/node/recorddb"
	"althing/server/node/transport"
	"althing/server/node/wal"
	"althing/server/objects"
	"althing/server/objects/redis"
	"althing/server/telemetry"
)

const (
	// groupID is that of the one group a member has.
	groupID = kv.MetaGroup
	// graceful bounds how long calls under way may go on after the end.
	graceful = 2 * time.Second
	// headerTimeout keeps one who dawdles from holding a connection.
	headerTimeout = 10 * time.Second

	defaultHeartbeat = 100 * time.Millisecond
	defaultElection  = 500 * time.Millisecond
)

// WireVersion is the version of the messages between members. It grows with each release whose
// messages an earlier release would not understand: release 0.1 has level 0, and 0.2 has level 5.
const WireVersion = 6

// TLS names the certificate files for clients or for peers.
type TLS = tlsconfig.Files

// Config has the settings of a member.
type Config struct {
	Name     string           // of its own; not empty
	Dir      string           // see Package member; must be there
	LogDir   string           // for the log of a new member; empty: in Dir
	Protocol process.Protocol // Raft if it has no name

	// A new member needs either all founding members, by name with their peer URLs, or
	// the members to join: client URLs of running members (Join), or peer URLs of
	// others (Others). A member that has data needs none of these.
	Token    string
	Founders map[string][]string
	Join     []string
	Others   []string
	// Founder is the name of this member in Founders; empty: Name.
	Founder string
	// Discover, if it is not nil, sets Founders or Others before a new member begins.
	Discover func(context.Context, *Config) error

	// ForceNewCluster has a member that has run go on alone, as the only one of
	// its cluster, when the others are lost for good.
	ForceNewCluster bool

	// Listeners are closed with the member, and if it does not start.
	Peer    net.Listener   // for the other members
	Clients []net.Listener // for clients; see also grpcserver.Plain
	// Web are for requests of HTTP from clients. If there are any, Clients take only gRPC.
	Web []net.Listener
	// Redis are for clients of Redis, where Protocol is dynamo.
	Redis []net.Listener
	HTTP  []net.Listener // for /metrics, /health, /readyz, /livez and /version

	// Dial and Disk stand between the member and its surroundings, for programs that show what a cluster survives;
	// see node.Options.
	Dial transport.Dial
	Disk func(wal.FS) wal.FS

	PeerURLs   []string // where the other members reach Peer
	ClientURLs []string // where clients reach Clients

	ClientTLS, PeerTLS TLS

	Signing Signing
	Sealing Sealing
	Ranges  Ranges

	// Tokens and PasswordCost are those of etcd.Options. The client certificates that ClientTLS
	// asks for name users, too.
	Tokens       *token.Issuer
	PasswordCost int

	Heartbeat  time.Duration // 100 ms
	Election   time.Duration // a replica waits for a leader between this and twice this; 500 ms
	LeaseReads bool          // the leader answers reads by its lease, and clocks have to run alike
	Acks       int           // see process.Config.Acks

	// DataCache is how many bytes of the data are kept in memory, where Protocol's processes are the data; 64 MiB.
	DataCache int64

	CompactEvery uint64 // applied entries between two checkpoints; see node.Limits
	etcd.Limits
	Compaction etcd.Compaction
	Backups    Backups

	CompareEvery   time.Duration // see etcd.Options
	SlowCall       time.Duration // calls that take as long are logged; 0: none
	CompareAtStart bool          // end if the others hold other keys and values
	CheckDiskEvery time.Duration // the files of the store are read again to find damage; 0: never

	Access gateway.Access // for requests of HTTP from clients
	NoJSON bool           // the API is served only as gRPC

	Profiles bool // serve the profiles of package net/http/pprof beside /metrics

	Journal *telemetry.Journal // nil: nowhere
	Version string             // of the program, for metrics
}

func (c *Config) complete() error {
	if c.Name == "" || c.Dir == "" || c.Peer == nil || len(c.Clients) == 0 {
		return errors.New("a member needs a name, a directory, and listeners for members and clients")
	}
	if len(c.PeerURLs) == 0 || len(c.ClientURLs) == 0 {
		return errors.New("a member needs its client and peer URLs")
	}
	if c.Protocol.New == nil {
		c.Protocol = raft.Protocol
	}
	if c.Heartbeat == 0 {
		c.Heartbeat = defaultHeartbeat
	}
	if c.Election == 0 {
		c.Election = defaultElection
	}
	if c.Journal == nil {
		c.Journal = telemetry.NewJournal(c.Name)
	}
	return nil
}

// A Member is running from Start until Close.
type Member struct {
	c      Config
	id     *identity
	idMu   sync.Mutex  // of linked and gone, and of what changes in id while the node runs
	linked *node.Node  // that reaches the members of id.Peers; nil until it is open
	led    atomic.Bool // since it was started, it has known a leader
	// regrouping says that the group is changing, where that takes a while: who was removed is still needed.
	regrouping atomic.Bool
	said       string              // the last complaint of learnPeers
	gone       map[process.ID]bool // members that are to be reached no more; see dropPeers
	moves      map[process.ID]*move
	logsAt     time.Duration // when id.Logs changed and was not yet saved; 0: it is saved
	origin     time.Time
	log        *slog.Logger
	store      *kv.Store
	node       *node.Node
	group      *node.Group
	ranges     *sharded.Ranges
	data       *node.LeaderlessReplica // nil: the store of the group has all data
	consortium *node.LeaderlessReplica // the same where members may lie: its process is a pnyx.Replica

	newest atomic.Pointer[[]nakamoto.Recent] // see watchedChain

	records     *recorddb.DB   // of data; nil: they are in memory
	objects     *objects.Local // the way to data
	redis       *redis.Server
	server      *etcd.Server
	front       *grpcserver.Server
	gateway     *gateway.Gateway
	http        *http.Server
	web         *http.Server // for clients
	metrics     *telemetry.Metrics
	slow        slowLog
	record      *telemetry.Recorder
	ring        *signing.Keyring      // nil: members trust each other
	names       map[process.ID]string // of the members, as last seen; of watchMembers alone
	looked      bool                  // names has been read; likewise
	page        *dashboard.Page
	room        room
	strange     strangers
	proofs      proofs   // of watchMembers alone, like the next
	storeProofs proofs   // of consortium
	held        *os.File // the data directory, locked
	founds      bool     // it is started for the first time, and founds the cluster

	end    context.CancelFunc
	work   sync.WaitGroup
	once   sync.Once
	failed chan struct{}
	err    error // set before failed is closed
	closed sync.Once
}

// Start starts a member; ctx limits only the start. The member accepts requests
// immediately, but they wait or are refused until there is a leader, and until a new
// member has received its state.
func Start(ctx context.Context, c Config) (*Member, error) {
	m := &Member{c: c, origin: time.Now(), failed: make(chan struct{}), names: make(map[process.ID]string)}
	steps := []func(context.Context) error{
		func(context.Context) error { return m.c.complete() }, m.begin, m.openNode, m.openServer, m.compare,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, errors.Join(fmt.Errorf("start member %s: %w", c.Name, m.explain(err)), m.undo())
		}
	}
	background, end := context.WithCancel(context.Background())
	m.end = end
	m.work.Go(func() { m.watchNode(background) })
	m.work.Go(func() { m.watchMembers(background) })
	m.work.Go(func() { m.watchRemoval(background) })
	m.work.Go(func() { m.watchSpace(background) })
	m.work.Go(func() { m.backUp(background) })
	m.work.Go(func() { m.watchCertificates(background) })
	m.work.Go(func() { m.checkDisk(background) })
	m.work.Go(func() { m.watchRing(background) })
	m.work.Go(func() { m.keepPast(background) })
	m.work.Go(func() { m.divide(background) })
	m.work.Go(func() { m.watchFounders(background) })
	for _, l := range m.c.Clients {
		m.work.Go(func() { m.serve("clients", l, m.front.Serve(l)) })
		m.log.Info("serving clients", "address", l.Addr().String())
	}
	for _, l := range m.c.Web {
		m.work.Go(func() { m.serve("clients", l, m.web.Serve(l)) })
		m.log.Info("serving clients", "address", l.Addr().String(), "protocol", "http")
	}
	for _, l := range m.c.Redis {
		m.work.Go(func() { m.serve("clients of Redis", l, m.redis.Serve(l)) })
		m.log.Info("serving clients", "address", l.Addr().String(), "protocol", "redis")
	}
	for _, l := range m.c.HTTP {
		m.work.Go(func() { m.serve("metrics", l, m.http.Serve(l)) })
		m.log.Info("serving metrics", "address", l.Addr().String())
	}
	return m, nil
}

// begin finds out who the member is, and opens its store.
func (m *Member) begin(ctx context.Context) error {
	c := &m.c
	m.log = c.Journal.Log()
	if err := m.openSpace(); err != nil {
		return err
	}
	id, err := loadIdentity(c.Dir)
	if err != nil {
		return err
	}
	o := kv.Options{Dir: filepath.Join(c.Dir, storeDir), Log: m.log, MemTableBytes: int(m.room.unit),
		Digest: byzantine(c.Protocol)}
	if id == nil || !id.Restored && !id.Started { // else it founds a cluster with what it has, or goes on
		if id, err = m.beginNew(ctx, id, &o); err != nil {
			return err
		}
	} else if err := m.beginExisting(id, o); err != nil {
		return err
	}
	id.Protocol, id.Variant = c.Protocol.Name, c.Protocol.Variant
	if id.Incarnation == 0 {
		id.Incarnation = rand.Uint64() | 1
	}
	if !id.Started { // or it would be known before it is durable
		if err := errors.Join(id.saveFloor(c.Dir), id.save(c.Dir)); err != nil {
			return err
		}
	}
	m.id = id
	o.Cluster, o.Byzantine, o.Digest = m.id.Cluster, byzantine(c.Protocol), byzantine(c.Protocol)
	o.Operators, o.Negotiate = c.Signing.Operators, true
	m.metrics = telemetry.NewMetrics(c.Version, hex(id.Member), m.sample)
	m.ranges = m.newRanges()
	o.Metrics, o.Child = m.metrics.Store, m.ranges.Child
	if m.store, err = kv.Open(o); err != nil {
		return err
	}
	if id.Started {
		err = m.force(id)
	}
	m.readPeers()
	m.sayIfMoved()
	return err
}

// fits returns an error if the settings are not those of the member in the directory.
func (c *Config) fits(id *identity) error {
	switch {
	case id.Name != c.Name:
		return fmt.Errorf("%s belongs to member %s", c.Dir, id.Name)
	case id.Restored && !id.Started:
	case id.protocol() != c.Protocol.Name:
		return fmt.Errorf("%s was created with protocol %s, and %s cannot read its log: start with "+
			"--protocol=%[2]s", c.Dir, id.protocol(), c.Protocol.Name)
	case id.Variant != c.Protocol.Variant && consortium(c.Protocol):
		return fmt.Errorf("%s was created with other policies or initial data, or with none: start with the same "+
			"--policies and --initial-data", c.Dir)
	case id.Variant != c.Protocol.Variant && c.Protocol.Facts.Seals:
		return fmt.Errorf("%s was created with %s, and not with %s: members that differ refuse each other's blocks: "+
			"start with the same one", c.Dir, id.Variant, c.Protocol.Variant)
	case id.Variant != c.Protocol.Variant:
		return fmt.Errorf("%s was created with %s, and not with %s: other quorums could miss writes that were "+
			"committed: start with the same --quorums", c.Dir, quorums(id.Variant), quorums(c.Protocol.Variant))
	}
	return nil
}

// beginNew returns the identity of a member that has not run, and that may have one from an earlier
// try. For one that founds a cluster it completes the options of the store.
func (m *Member) beginNew(ctx context.Context, id *identity, o *kv.Options) (*identity, error) {
	c := &m.c
	if id != nil {
		if err := c.fits(id); err != nil {
			return nil, err
		}
	}
	if c.ForceNewCluster {
		return nil, fmt.Errorf("%w: %s has none", errNoData, c.Dir)
	}
	if c.Discover != nil {
		if err := c.Discover(ctx, c); err != nil {
			return nil, err
		}
	}
	if len(c.Join) > 0 || len(c.Others) > 0 {
		if id != nil {
			return id, nil
		}
		if byzantine(c.Protocol) {
			if err := c.Signing.mayJoin(); err != nil {
				return nil, err
			}
		}
		return m.join(ctx)
	}
	fresh, group, members, err := found(cmp.Or(c.Founder, c.Name), c.Token, c.Founders)
	if err != nil {
		return nil, err
	}
	if id != nil && id.Member != fresh.Member {
		return nil, fmt.Errorf("%s belongs to another cluster or member: start with the same --initial-cluster and "+
			"--initial-cluster-token as at first, or use an empty directory", c.Dir)
	}
	if byzantine(c.Protocol) {
		if err := c.Signing.takeKeys(fresh, c.Founders); err != nil {
			return nil, err
		}
	}
	m.founds, fresh.Name = true, c.Name
	fresh.table = tableOf(0, members)
	o.Group, o.Members = group, members
	return fresh, nil
}

func (m *Member) now() time.Duration { return time.Since(m.origin) }

// serve looks at why a listener came to its end.
func (m *Member) serve(whom string, l net.Listener, err error) {
	if err != nil && !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, grpc.ErrServerStopped) {
		m.fail(fmt.Errorf("serve %s at %s: %w", whom, l.Addr(), err))
	}
}

func (m *Member) fail(err error) {
	m.once.Do(func() {
		m.err = err
		close(m.failed)
	})
}

// Failed is closed when the member can go on no longer: then Err tells why,
// and it should be closed.
func (m *Member) Failed() <-chan struct{} { return m.failed }

// ErrRemoved says that the member was removed from the cluster.
var ErrRemoved = errors.New("removed from the cluster")

// Err returns why the member failed, nil if it did not.
func (m *Member) Err() error {
	select {
	case <-m.failed:
		return m.err
	default:
		return nil
	}
}

// Name returns the name of the member.
func (m *Member) Name() string { return m.c.Name }

// ID returns the number that clients know the member by.
func (m *Member) ID() uint64 { return m.id.Member }

// Status returns the current status of the member's replica, and a channel that is
// closed when its role, term or leader changes.
func (m *Member) Status() (process.Status, <-chan struct{}) { return m.group.Status() }

func hex(id uint64) string { return fmt.Sprintf("%x", id) }
