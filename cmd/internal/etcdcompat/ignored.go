package etcdcompat

import (
	"reflect"
	"time"

	"github.com/alecthomas/kong"
)

// IgnoredFlags are flags of current and earlier etcd releases that tune components that Althing does not have. They are
// accepted, and the log names those that are set. Each is a pointer, unlike all other flags of serve, and nil if it is
// not set.
type IgnoredFlags struct {
	BackendBatchInterval       *time.Duration
	BackendBatchLimit          *int
	BackendBboltFreelistType   *string
	BootstrapDefragThreshold   *uint `name:"bootstrap-defrag-threshold-megabytes"`
	CompactionBatchLimit       *int
	CompactionSleepInterval    *time.Duration
	Debug                      *bool
	DiscoveryFallback          *string
	DowngradeCheckTime         *time.Duration
	EnableV2V3                 *string `name:"enable-v2v3"`
	EnableLeaseCheckpoint      *bool
	EnableLeaseCheckpointKept  *bool `name:"enable-lease-checkpoint-persist"`
	EnableLogRotation          *bool
	InitialElectionTickAdvance *bool
	LogPackageLevels           *string
	LogRotationConfigJSON      *string `name:"log-rotation-config-json"`
	MaxSnapshots               *uint
	MaxWals                    *uint
	MemoryMlock                *bool
	Metrics                    *string
	NextClusterVersion         *bool `name:"next-cluster-version-compatible"`
	PreVote                    *bool
	ProxyDialTimeout           *uint
	ProxyFailureWait           *uint
	ProxyReadTimeout           *uint
	ProxyRefreshInterval       *uint
	ProxyWriteTimeout          *uint
	RaftReadTimeout            *time.Duration
	RaftWriteTimeout           *time.Duration
	SetMemberLocaladdr         *bool
	SnapshotCatchupEntries     *uint64
	SnapshotCatchUpEntries     *uint64 `name:"snapshot-catch-up-entries"`
	StopGRPCServiceOnDefrag    *bool   `name:"stop-grpc-service-on-defrag"`
	TxnModeWriteSharedBuffer   *bool   `name:"txn-mode-write-with-shared-buffer"`
	UnsafeNoFsync              *bool
	V2Deprecation              *string `name:"v2-deprecation"`
	WaitClusterReadyTimeout    *time.Duration
	WarningApplyDuration       *time.Duration

	EnableDistributedTracing       *bool
	DistributedTracingAddress      *string
	DistributedTracingInstance     *string `name:"distributed-tracing-instance-id"`
	DistributedTracingSamplingRate *int
	DistributedTracingServiceName  *string
}

// isIgnored reports whether a flag is one of IgnoredFlags.
func isIgnored(f *kong.Flag) bool { return f.Target.Kind() == reflect.Pointer }

// hideIgnored hides the flags that have no effect, and says so in their help.
func hideIgnored(flags []*kong.Flag) {
	for _, f := range flags {
		if isIgnored(f) {
			f.Help, f.Hidden = "A flag of etcd that has no effect here.", true
		}
	}
}

// ignoredInUse returns the names of the flags that are set and have no effect.
func ignoredInUse(flags []*kong.Flag) (names []string) {
	for _, f := range flags {
		if isIgnored(f) && !f.Target.IsNil() {
			names = append(names, f.Name)
		}
	}
	return names
}
