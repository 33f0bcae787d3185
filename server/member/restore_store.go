package member

import (
	"crypto/sha256"
	"fmt"

	"althing/server/etcd/backup"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// saveStore keeps the data of a backup's store for the member's first start, and adds them to the origin and its
// digest. revision is where the new cluster begins.
func (r *Restoration) saveStore(f *backup.File, from *core.Origin, revision int64) error {
	if f.Store == nil {
		return nil
	}
	digest, err := deploy.SaveRestored(r.dir(), f.Chunks)
	from.Store = &core.StoreOrigin{Protocol: f.Protocol, Digest: digest, Bytes: f.Store.Bytes, Revision: revision,
		Founding: f.Store.Founding, Rules: f.Store.Rules}
	all := from.Digest + " " + digest + f.Store.Founding + string(f.Store.Rules)
	from.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(all)))
	return err
}

// checkRestoredProtocol refuses the first start of a restored member with a protocol that would ignore its data.
func checkRestoredProtocol(id *core.Identity, c *Config) error {
	if !id.JustRestored() || id.Origin == nil || id.Origin.Store == nil || id.Origin.Store.Protocol == c.Protocol.Name {
		return nil
	}
	return fmt.Errorf("%s was restored from a backup of a cluster with protocol %s, whose data %s cannot use: start "+
		"with --protocol=%[2]s", c.Dir, id.Origin.Store.Protocol, c.Protocol.Name)
}
