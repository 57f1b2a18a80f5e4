package server

import (
	"crypto/ed25519"
	"strings"

	"volant/controller/server/cluster"
	"volant/controller/server/relay"
)

// projectUser returns the name of the project's user that has an ID, or "".
func (s *Server) projectUser(uid int) string {
	for _, u := range s.projects.Users() {
		if u.ID() == uid {
			return u.Name
		}
	}
	return ""
}

// controllerKeys returns the keys of the runs of all servers.
func (s *Server) controllerKeys() (*relay.Keys, error) {
	keys := &relay.Keys{ByUser: s.cluster.Controllers(), Vouchers: s.cluster.Vouchers()}
	_, machine, _ := strings.Cut(s.Name, "@")
	for dir, u := range s.projects.StateDirs() {
		key, err := cluster.ControllerKey(dir, u)
		user, name := "", s.Name
		switch {
		case u == nil && err != nil:
			return nil, err
		case u == nil:
			keys.Signer = key
		case err != nil: // one project's broken key does not stop the others
			s.Log.Warn("Reading the controller key of a project failed", "user", u.Name, "error", err)
			continue
		default:
			user, name = u.Name, u.Name+"@"+machine
		}
		keys.ByUser[user] = append(keys.ByUser[user], relay.Controller{Key: key.Public().(ed25519.PublicKey), Name: name})
	}
	return keys, nil
}
