// Package testfile reads the YAML file that describes a cluster test. docs/testing/test-file.md specifies the format.
package testfile

import "time"

// A Test is a validated file, with its defaults filled in.
type Test struct {
	Name     string            `yaml:"name"`
	Vars     map[string]Scalar `yaml:"vars"`
	Groups   []Group           `yaml:"nodes"`
	Client   Client            `yaml:"client"`
	Workload Workload          `yaml:"workload"`
	Faults   []Fault           `yaml:"faults"`
	Duration Duration          `yaml:"duration"`
	Interval Duration          `yaml:"interval"` // between faults
	Settle   Duration          `yaml:"settle"`   // for which the final reads must not change
	Recovery Duration          `yaml:"recovery"` // bounds the wait for the first and for the final reads
	Seed     uint64            `yaml:"seed"`     // 0: random
}

// A Group is a set of nodes that run the same commands. Its strings are templates.
type Group struct {
	Name      string            `yaml:"name"`
	Count     *int              `yaml:"count"`
	Auxiliary bool              `yaml:"auxiliary"` // never the target of a fault
	User      string            `yaml:"user"`
	Env       map[string]Scalar `yaml:"env"`
	Files     map[string]string `yaml:"files"`
	Setup     Commands          `yaml:"setup"`
	Run       Commands          `yaml:"run"`
	Ready     Ready             `yaml:"ready"`
	Primary   string            `yaml:"primary"` // a command that succeeds only on the primary
}

// Ready is the readiness check of a node. Both its port and its command must succeed, if they are given.
type Ready struct {
	Port    int      `yaml:"port"`
	Command string   `yaml:"command"`
	Timeout Duration `yaml:"timeout"`
}

// The types of clients.
const (
	Etcd     = "etcd"
	Redis    = "redis"
	Postgres = "postgres"
	Adapter  = "adapter"
)

// Client describes the clients.
type Client struct {
	Type     string   `yaml:"type"`
	Group    string   `yaml:"nodes"`
	Port     int      `yaml:"port"`
	Count    *int     `yaml:"count"`
	Pin      *bool    `yaml:"pin"`
	Timeout  Duration `yaml:"timeout"`
	User     string   `yaml:"user"`
	Password string   `yaml:"password"`
	CACert   string   `yaml:"cacert"`
	Cert     string   `yaml:"cert"`
	Key      string   `yaml:"key"`

	Reads     string            `yaml:"reads"`     // etcd
	Sentinel  string            `yaml:"sentinel"`  // redis: the name of the master
	Wait      int               `yaml:"wait"`      // redis: replicas that must acknowledge a write
	Database  string            `yaml:"database"`  // postgres
	Isolation string            `yaml:"isolation"` // postgres
	Command   string            `yaml:"command"`   // adapter
	Files     map[string]string `yaml:"files"`     // adapter
}

// The types of workloads.
const (
	Register   = "register"
	Set        = "set"
	Counter    = "counter"
	ListAppend = "list-append"
	Bank       = "bank"
	Lock       = "lock"
)

// Workloads lists the types of workloads.
var Workloads = []string{Register, Set, Counter, ListAppend, Bank, Lock}

// A Workload says what the clients do, and which guarantee is checked.
type Workload struct {
	Type        string `yaml:"type"`
	Consistency string `yaml:"consistency"`
	Rate        *int   `yaml:"rate"` // operations per second, of all clients together
	CAS         *bool  `yaml:"cas"`  // register
}

// The types of faults.
const (
	Kill      = "kill"
	Pause     = "pause"
	Partition = "partition"
	Loss      = "loss"
	Wipe      = "wipe"
	Corrupt   = "corrupt"
	Command   = "command"
)

// The shapes of a partition.
const (
	Isolate  = "isolate"
	Majority = "majority"
	Bridge   = "bridge"
	OneWay   = "one-way"
)

// The targets of a fault, besides Majority and the name of a node.
const (
	Random    = "random"
	Primary   = "primary"
	Secondary = "secondary"
	Minority  = "minority"
	All       = "all"
)

// A Fault is one kind of fault, which the schedule repeats.
type Fault struct {
	Type     string   `yaml:"type"`
	Group    string   `yaml:"nodes"` // "": all groups that are not auxiliary
	Target   string   `yaml:"target"`
	Duration Duration `yaml:"duration"`

	Shape   string `yaml:"shape"`   // partition
	Percent *int   `yaml:"percent"` // loss
	Files   string `yaml:"files"`   // wipe, corrupt: a pattern below the node's directory
	Run     string `yaml:"run"`     // command
	Undo    string `yaml:"undo"`    // command
	User    string `yaml:"user"`    // command
}

// Jitter is the share by which the schedule varies each Interval.
const Jitter = 0.25

// A Duration is a positive time with its unit.
type Duration struct{ time.Duration }

// Commands are one shell command, or a list of them.
type Commands []string

// A Scalar is a string, a number or a boolean, as it was typed.
type Scalar string
