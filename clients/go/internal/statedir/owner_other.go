//go:build !unix

package statedir

import "io/fs"

const noFollow = 0

// ownerOf reports no owner: on Windows, a new file inherits its directory's access rights.
func ownerOf(fs.FileInfo) (uid, gid int, ok bool) { return 0, 0, false }
