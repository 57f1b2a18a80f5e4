package unitfile

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
)

// LingerDir has a file for each user whose services run without a login.
const LingerDir = "/var/lib/systemd/linger"

// LingeringOff reports whether this user's services are known to end after the last logout.
func LingeringOff() bool {
	me, err := user.Current()
	if err != nil {
		return false
	}
	_, err = os.Stat(filepath.Join(LingerDir, me.Username))
	return errors.Is(err, fs.ErrNotExist)
}
