package agentcmd

import "time"

// enrolOptions are those of volant agent enrol.
type enrolOptions struct {
	ServerDir string        `placeholder:"DIR" help:"The data directory of the server. Default: as volant serve has it."`
	Hosts     int           `name:"max-hosts" aliases:"hosts" default:"1" placeholder:"N" help:"How many hosts the command is good for."`
	Within    time.Duration `name:"expires-in" aliases:"within" default:"24h" placeholder:"TIME" help:"How long it is good, such as 1h or 720h."`
	Group     []string      `placeholder:"GROUP" help:"Groups of the inventory that the hosts come into. May be given more than once."`
	Project   string        `placeholder:"NAME" help:"The project that the hosts belong to. Default: none."`
}
