package reach

import (
	"cmp"
	"time"

	"volant/bootstrap"
	"volant/controller/project/config"
)

// Login has the connection options of the command line and its passwords. Options that were not given
// are zero.
type Login struct {
	User, Connection, PrivateKey string
	// KeyAgent serves PrivateKeyText to the ssh that ansible-core starts; may be nil.
	KeyAgent func() (*bootstrap.KeyAgent, error)
	// PrivateKeyText is the key itself where PrivateKey is a file that only this process
	// has open.
	PrivateKeyText              string
	SSHCommonArgs, SSHExtraArgs string
	Timeout                     time.Duration
	Become                      bool
	BecomeMethod, BecomeUser    string
	Password, BecomePassword    string
	LocalUser                   string                     // who runs the controller, and what is local
	Host                        func(o *bootstrap.Options) // fills in what the options must know of this machine; may be nil

	timeoutGiven bool // by the command line

	// Passive uses only installed agents, upgrades none, and asks the user nothing.
	Passive bool `json:"-"`
}

// Keywords are the keywords of a task that say how a host is reached. What the
// task does not set is as the command line and the configuration have it.
type Keywords struct {
	Connection, RemoteUser   string
	Port                     int // 0: not set
	Become                   bool
	BecomeMethod, BecomeUser string
	BecomeFlags, BecomeExe   *string // nil: not set
	// BecomeChosen: a managed host influenced BecomeFlags or BecomeExe.
	BecomeChosen bool
}

// Configure fills in from the configuration what the command line did not set. The become user stays
// unset: each become plugin has its own settings for it.
func (l *Login) Configure(c *config.Config) {
	l.User = cmp.Or(l.User, c.String("DEFAULT_REMOTE_USER"))
	l.Connection = cmp.Or(l.Connection, c.String("DEFAULT_TRANSPORT"))
	l.PrivateKey = cmp.Or(l.PrivateKey, c.String("DEFAULT_PRIVATE_KEY_FILE"))
	l.Become = l.Become || c.Bool("DEFAULT_BECOME")
	l.BecomeMethod = cmp.Or(l.BecomeMethod, c.String("DEFAULT_BECOME_METHOD"))
	if l.timeoutGiven = l.Timeout > 0; l.timeoutGiven {
		return
	}
	l.Timeout = time.Duration(c.Int("DEFAULT_TIMEOUT")) * time.Second
	if v, err := c.Option("connection", "ssh", "timeout", nil, nil); err == nil && !v.IsDefault() {
		n, _ := v.Value.(int64)
		l.Timeout = time.Duration(n) * time.Second
	}
}

// Keywords are those of a task that sets none.
func (l *Login) Keywords() Keywords {
	return Keywords{Connection: l.Connection, RemoteUser: l.User, Become: l.Become, BecomeMethod: l.BecomeMethod, BecomeUser: l.BecomeUser}
}
