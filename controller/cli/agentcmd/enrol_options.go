package agentcmd

import "time"

// enrolOptions are those of volant agent enrol.
type enrolOptions struct {
	ServerDir string        `placeholder:"DIR" help:"Data directory of the server. Default: the same as for volant serve."`
	Hosts     int           `name:"max-hosts" aliases:"hosts" default:"1" placeholder:"N" help:"Maximum number of hosts that can enroll with the command."`
	Within    time.Duration `name:"expires-in" aliases:"within" default:"24h" placeholder:"TIME" help:"Time until the command expires, such as 1h or 720h."`
	Group     []string      `placeholder:"GROUP" help:"Add the hosts to this inventory group. Can be repeated."`
	Project   string        `placeholder:"NAME" help:"Assign the hosts to this project. Default: none."`
}
