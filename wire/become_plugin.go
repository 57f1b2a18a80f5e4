package wire

// The parts of a BecomePlugin that controller and agent agree on.
const (
	// BecomeByPlugin is the Method of a Become that has a Plugin.
	BecomeByPlugin = "plugin"
	// BecomeMark is printed by the command line once it runs as the other user.
	BecomeMark = "VOLANT-BECOME-READY"
	// BecomeProgram stands in the command line for the program that the agent wants to run.
	BecomeProgram = "VOLANT_BECOME_PROGRAM"
)

// BecomePlugin is the command line that a become plugin in Python built on the controller.
type BecomePlugin struct {
	Name string `cbor:"1,keyasint,omitempty" json:"name"` // for messages
	// Line is for /bin/sh -c. It prints BecomeMark and runs BecomeProgram. A line without
	// BecomeProgram runs a shell that reads standard input. It holds no password.
	Line     string   `cbor:"2,keyasint,omitempty" json:"line"`
	Prompt   string   `cbor:"3,keyasint,omitempty" json:"-"`                  // regular expression (RE2) of the password prompt
	Fail     []string `cbor:"4,keyasint,omitempty" json:"-"`                  // texts that mean a wrong password
	Missing  []string `cbor:"5,keyasint,omitempty" json:"-"`                  // texts that mean a password is needed
	Terminal bool     `cbor:"6,keyasint,omitempty" json:"terminal,omitempty"` // it needs a controlling terminal
}

func (m *BecomePlugin) append(b []byte) []byte {
	f := NewFields(b)
	f.Text(1, m.Name)
	f.Text(2, m.Line)
	f.Text(3, m.Prompt)
	f.Texts(4, m.Fail)
	f.Texts(5, m.Missing)
	f.Bool(6, m.Terminal)
	return f.B
}

func (m *BecomePlugin) parse(p *Parser) error {
	return p.Object(func(p *Parser, key uint64) error {
		switch key {
		case 1:
			return p.Text(&m.Name)
		case 2:
			return p.Text(&m.Line)
		case 3:
			return p.Text(&m.Prompt)
		case 4:
			return p.texts(&m.Fail)
		case 5:
			return p.texts(&m.Missing)
		case 6:
			return p.Bool(&m.Terminal)
		}
		return p.Skip()
	})
}
