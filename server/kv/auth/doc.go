// Package auth says who may do what: users, the roles that they have, and the keys that each role may
// read or write. Its rules are those of etcd.
//
// A Table is a value that nobody changes. Apply returns the table after a Change, so whoever reads the one
// before is not disturbed, and every replica that applies the same changes has the same tables.
//
// # Names that mean something
//
// The user root must exist and have the role root before requests are checked at all. Whoever has the role
// root may do everything; the role need not be in the table.
//
// # Revisions
//
// A Table counts its changes. A user has the revision that gave the user a password: whoever proved a
// password at an earlier one has to prove it again. Other changes take effect without that.
package auth
