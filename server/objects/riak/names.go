package riak

// BucketAndKey returns what a client calls a key of the store. The bucket is empty if the key is not of this API.
func BucketAndKey(name string) (bucket, key string) {
	if _, bucket, key, ok := splitName(name); ok {
		return bucket, key
	}
	return "", name
}
