package althing

import "althing/server/member/core"

// SetFS replaces the file system of a member.
func (c *Config) SetFS(files core.FS) { c.env.FS = files }
