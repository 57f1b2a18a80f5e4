package browser

import (
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

// addUpdates adds a check of infra/deploy whose hosts have each status, and returns the address of
// the page.
func (s *Site) addUpdates() string {
	s.t.Helper()
	openssl := record.Update{Package: "openssl", Installed: "3.0.15-1~deb12u1", Version: "3.0.17-1~deb12u2", Security: true}
	kernel := record.Update{Package: "linux-image-cloud-amd64", Installed: "6.1.137-1", Version: "6.1.140-1", Security: true, Note: "held"}
	tzdata := record.Update{Package: "tzdata", Installed: "2025a-0+deb12u1", Version: "2025b-0+deb12u1"}
	asked := time.Now().Add(-30 * time.Hour)
	_, err := sample.Write(s.Records, sample.Run{
		Begun: asked, Job: "infra/deploy", Check: true, Hosts: []string{"db1", "web1", "web2", "web3"}, Tasks: []sample.Task{{Name: "Upgrade packages"}},
		Lines: sample.Updates(asked, true,
			sample.HostUpdates{Host: "db1"},
			sample.HostUpdates{Host: "web1", Updates: []record.Update{openssl, kernel, tzdata}, Services: []string{"nginx.service", "ssh.service"}},
			sample.HostUpdates{Host: "web2", Updates: []record.Update{openssl}, Reboot: []string{"the kernel 6.1.0-37-amd64 is installed"}},
			sample.HostUpdates{Host: "web3", Unknown: "the package lists are 9 days old"}),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	testwait.Until(s.t, "the updates on their page", func() bool {
		links, _ := s.links("/updates")
		return slices.Contains(links, "/updates.csv")
	})
	return "/updates"
}
