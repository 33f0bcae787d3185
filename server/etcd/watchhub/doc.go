// Package watchhub delivers the changes of a store to watchers. Each watcher gets every change of its keys exactly
// once, in order, with all changes of a revision together, from any revision that is not compacted.
//
// The event log of package kv is the only source. The state of a watcher is a cursor, the next revision that it must
// see, and there are two ways to advance it.
//
// The Hub reads the log once for all watchers, on its own goroutine and close behind the store, and routes each change
// by its key. The watchers that it serves are called synced. Their events are queued in their Reader, which is one
// client's stream with any number of watchers.
//
// The Hub never waits for a slow client. When a Reader's queue is full, the next watcher that gets an event becomes
// unsynced: the Hub drops it, and once the queue is sent, the Reader scans the log for it in bounded steps until it has
// caught up with the Hub. A watch that starts in the past starts unsynced. So does one whose revisions were compacted,
// which then finds its cursor gone.
//
// So a slow client costs a bounded number of bytes and delays nobody else, and the store is read without any lock that
// its writer takes.
package watchhub
