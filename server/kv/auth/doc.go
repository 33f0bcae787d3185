// Package auth implements etcd's role-based access control: users, their roles, and the keys that each role may read or
// write.
//
// A Table is immutable. Apply returns a new table, so readers of the old one are unaffected, and replicas that apply
// the same changes have the same tables.
//
// # Root
//
// The user root must exist and have the role root before authentication can be enabled. That role permits everything,
// and need not be in the table.
//
// # Revisions
//
// A Table counts its changes. Each user records the revision at which its password was set, and a client that
// authenticated at an earlier revision must authenticate again. Other changes take effect without that.
package auth
