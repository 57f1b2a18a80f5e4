package fleet

import (
	"os"
	"time"
)

// Another controller may use an older release with the same login account. The two would replace each
// other's agent in every run. So the release of an installed agent is recorded beside the pin, and an
// older agent that appears afterward stays for a day. The record is a separate file, since older
// releases also write pins.

const leaveOlderFor = 24 * time.Hour

func (s pinStore) installedFile(k linkKey) string { return s.file(k) + ".installed" }

// noteInstalled notes that our agent was installed just now.
func (d *dialer) noteInstalled() {
	if d.f.pins.dir == "" {
		return
	}
	if err := os.WriteFile(d.f.pins.installedFile(d.key), []byte(d.f.cfg.Binaries.Version()), 0o600); err != nil {
		d.f.log.Warn("Cannot record that the agent was installed", "host", d.target.Name, "err", err)
	}
}

// installedLately reports whether our agent was installed within a day.
func (d *dialer) installedLately() bool {
	if d.f.pins.dir == "" || d.f.cfg.Binaries == nil {
		return false
	}
	path := d.f.pins.installedFile(d.key)
	st, err := os.Stat(path)
	if err != nil || time.Since(st.ModTime()) >= leaveOlderFor {
		return false
	}
	release, err := os.ReadFile(path)
	return err == nil && string(release) == d.f.cfg.Binaries.Version()
}
