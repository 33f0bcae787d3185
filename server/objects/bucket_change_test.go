package objects_test

import (
	"errors"
	"testing"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// TestWriteInFlightDuringBucketChange: the search for keys may miss such a write, so it must not be acknowledged.
func TestWriteInFlightDuringBucketChange(t *testing.T) {
	checks := 0
	put := &dynamo.Command{Verb: "put", Key: "default/b/k", Value: []byte("v")}
	_, err := objects.DoInBucket(t.Context(), objectstest.New(3).Node(1), put, func() bool {
		checks++
		return checks == 1
	})
	if !errors.Is(err, objects.ErrUnsure) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

// TestRedisKeysFixTheReplicationFactor: the keys of the Redis API count as those of its bucket.
func TestRedisKeysFixTheReplicationFactor(t *testing.T) {
	store := objectstest.New(3).Node(1)
	key := dynamo.Bucket{Content: dynamo.Any, Copies: 3}.Key(objects.RedisPrefix + "k")
	set := &dynamo.Command{Verb: "change", Key: key, Changes: []dynamo.Change{{Do: dynamo.Assign, Value: []byte("v")}}}
	if _, err := store.Do(t.Context(), set); err != nil {
		t.Fatal(err)
	}
	for bucket, want := range map[string]error{objects.RedisBucket: objects.ErrBucketInUse, "default/other": nil} {
		err := objects.CheckUnused(t.Context(), store.Keys, bucket, dynamo.Bucket{Copies: 3}, dynamo.Bucket{Copies: 2})
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", bucket, err, want)
		}
	}
}
