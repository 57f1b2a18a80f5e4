package sshconfig

// Option is an option of the ssh command. It either stands for a keyword or has its own support.
type Option struct {
	Letter   byte
	Argument bool   // it takes one
	Keyword  string // in lower case
	Value    string // of the keyword; "" for the argument
	Support  Support
	Note     string // for the manual
}

// Options lists the options of OpenSSH up to 10.5. docs/reference/ssh.md is generated from it.
var Options = []Option{
	{Letter: '4', Keyword: "addressfamily", Value: "inet"},
	{Letter: '6', Keyword: "addressfamily", Value: "inet6"},
	{Letter: 'A', Keyword: "forwardagent", Value: "yes"},
	{Letter: 'a', Keyword: "forwardagent", Value: "no"},
	{Letter: 'B', Argument: true, Keyword: "bindinterface"},
	{Letter: 'b', Argument: true, Keyword: "bindaddress"},
	{Letter: 'C', Keyword: "compression", Value: "yes"},
	{Letter: 'c', Argument: true, Keyword: "ciphers"},
	{Letter: 'D', Argument: true, Keyword: "dynamicforward"},
	{Letter: 'E', Argument: true, Support: NoEffect, Note: "The built-in client writes no log there."},
	{Letter: 'e', Argument: true, Keyword: "escapechar"},
	{Letter: 'F', Argument: true, Support: BuiltIn, Note: "It also applies to jump hosts."},
	{Letter: 'f', Keyword: "forkafterauthentication", Value: "yes"},
	{Letter: 'G', Support: Refused},
	{Letter: 'g', Keyword: "gatewayports", Value: "yes"},
	{Letter: 'I', Argument: true, Keyword: "pkcs11provider"},
	{Letter: 'i', Argument: true, Keyword: "identityfile"},
	{Letter: 'J', Argument: true, Keyword: "proxyjump"},
	{Letter: 'K', Keyword: "gssapiauthentication", Value: "yes"},
	{Letter: 'k', Keyword: "gssapidelegatecredentials", Value: "no"},
	{Letter: 'L', Argument: true, Keyword: "localforward"},
	{Letter: 'l', Argument: true, Keyword: "user"},
	{Letter: 'M', Keyword: "controlmaster", Value: "yes"},
	{Letter: 'm', Argument: true, Keyword: "macs"},
	{Letter: 'N', Keyword: "sessiontype", Value: "none"},
	{Letter: 'n', Keyword: "stdinnull", Value: "yes"},
	{Letter: 'O', Argument: true, Support: Refused},
	{Letter: 'o', Argument: true, Support: BuiltIn, Note: "It sets any keyword."},
	{Letter: 'P', Argument: true, Keyword: "tag"},
	{Letter: 'p', Argument: true, Keyword: "port"},
	{Letter: 'Q', Argument: true, Support: Refused},
	{Letter: 'q', Keyword: "loglevel", Value: "quiet"},
	{Letter: 'R', Argument: true, Keyword: "remoteforward"},
	{Letter: 'S', Argument: true, Keyword: "controlpath"},
	{Letter: 's', Keyword: "sessiontype", Value: "subsystem"},
	{Letter: 'T', Keyword: "requesttty", Value: "no"},
	{Letter: 't', Keyword: "requesttty", Value: "yes"},
	{Letter: 'V', Support: Refused},
	{Letter: 'v', Keyword: "loglevel", Value: "debug"},
	{Letter: 'W', Argument: true, Support: Refused},
	{Letter: 'w', Argument: true, Keyword: "tunnel", Value: "point-to-point"},
	{Letter: 'X', Keyword: "forwardx11", Value: "yes"},
	{Letter: 'x', Keyword: "forwardx11", Value: "no"},
	{Letter: 'Y', Keyword: "forwardx11", Value: "yes"},
	{Letter: 'y', Support: NoEffect},
	{Letter: 'Z', Support: Refused},
}

// LookupOption returns the row of an option, or nil if there is none.
func LookupOption(letter byte) *Option {
	for i := range Options {
		if Options[i].Letter == letter {
			return &Options[i]
		}
	}
	return nil
}
