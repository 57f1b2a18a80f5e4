// Package dbus asks systemd over D-Bus for the state of a unit, and whether processes
// are ended at logout. This is faster than starting systemctl or loginctl.
package dbus

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

// Sockets to ask at: systemd's own, for root, and the system's bus.
const (
	privateSocket = "/run/systemd/private"
	systemSocket  = "/run/dbus/system_bus_socket"
)

// maxMessage bounds what is believed of an answer's length; a unit has some
// 20 KB of properties.
const maxMessage = 4 << 20

// patience is how long an answer may take. Callers have other ways to find out.
const patience = 2 * time.Second

// Properties are those of a unit by name, each as its type, a colon and its
// value in a form of our own: equal exactly when type and value are.
type Properties map[string]string

// Strings returns a property that is an array of strings, or nil.
func (p Properties) Strings(name string) (list []string) {
	const lengthSize = 4 // of the array, and of each string
	rest, ok := strings.CutPrefix(p[name], "as:")
	if !ok {
		return nil
	}
	for rest = rest[lengthSize:]; rest != ""; {
		end := lengthSize + int(binary.LittleEndian.Uint32([]byte(rest[:lengthSize])))
		list, rest = append(list, rest[lengthSize:end]), rest[end:]
	}
	return list
}

// Unit returns the properties of a unit as `systemctl show` has them. It fails when systemd
// does not answer in time.
func Unit(name string) (Properties, error) {
	path := UnitPath(name)
	if os.Geteuid() == 0 {
		return ask(privateSocket, "", path)
	}
	return ask(systemSocket, manager, path)
}

// UnitPath returns the object path of a unit.
func UnitPath(name string) string { return "/org/freedesktop/systemd1/unit/" + escape(name) }

// FileState is what `systemctl is-enabled` says of a unit. systemd reads it from the
// disk, whereas the property of that name is as old as the last daemon-reload.
func FileState(name string) (string, error) {
	socket, destination := systemSocket, manager
	if os.Geteuid() == 0 {
		socket, destination = privateSocket, ""
	}
	d, err := request(socket, destination, call(2, destination, "/org/freedesktop/systemd1", manager+".Manager", "GetUnitFileState", name))
	if err != nil {
		return "", err
	}
	state := d.text(d.uint32())
	return state, d.err
}

// manager is systemd's name on the bus.
const manager = "org.freedesktop.systemd1"

// Logins returns the properties of the service that manages logins.
func Logins() (Properties, error) {
	return ask(systemSocket, "org.freedesktop.login1", "/org/freedesktop/login1")
}

// ask requests the properties of an object at a socket. destination is empty when systemd
// itself listens there, and not a message bus.
func ask(socket, destination, path string) (Properties, error) {
	d, err := request(socket, destination, call(2, destination, path, "org.freedesktop.DBus.Properties", "GetAll", ""))
	if err != nil {
		return nil, err
	}
	p := d.properties()
	return p, d.err
}

// greet authenticates as the process's user.
func greet(w io.Writer, r *bufio.Reader) error {
	user := hex.EncodeToString([]byte(strconv.FormatUint(uint64(uint32(os.Geteuid())), 10)))
	if _, err := io.WriteString(w, "\x00AUTH EXTERNAL "+user+"\r\nBEGIN\r\n"); err != nil {
		return err
	}
	line, err := r.ReadSlice('\n')
	if err != nil {
		return err
	}
	if !strings.HasPrefix(string(line), "OK ") {
		return fmt.Errorf("D-Bus authentication failed: %.80q", line)
	}
	return nil
}

// escape is a unit's name as part of an object path.
func escape(name string) string {
	var b strings.Builder
	for i := range len(name) {
		c := name[i]
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' && i > 0 {
			b.WriteByte(c)
			continue
		}
		fmt.Fprintf(&b, "_%02x", c)
	}
	return b.String()
}

// Kinds of message and fields of a header that are used here.
const (
	methodCall   = 1
	methodReturn = 2
	errorReply   = 3

	fieldPath        = 1
	fieldInterface   = 2
	fieldMember      = 3
	fieldReplySerial = 5
	fieldDestination = 6
	fieldSignature   = 8
)

// call is a method call with strings as arguments.
func call(serial uint32, destination, path, iface, member string, args ...string) []byte {
	le := binary.LittleEndian
	var body []byte
	for _, a := range args {
		body = le.AppendUint32(pad(body, 4), uint32(len(a)))
		body = append(append(body, a...), 0)
	}
	signature := strings.Repeat("s", len(args))
	m := []byte{'l', methodCall, 0, 1}
	m = le.AppendUint32(m, uint32(len(body)))
	m = le.AppendUint32(m, serial)
	m = le.AppendUint32(m, 0) // the length of the fields, below
	start := len(m)
	for _, f := range []struct {
		code       byte
		kind, text string
	}{
		{fieldPath, "o", path}, {fieldInterface, "s", iface}, {fieldMember, "s", member}, {fieldDestination, "s", destination}, {fieldSignature, "g", signature},
	} {
		if f.text == "" {
			continue
		}
		m = pad(m, 8)
		m = append(m, f.code, 1, f.kind[0], 0)
		if f.kind == "g" {
			m = append(m, byte(len(f.text)))
		} else {
			m = le.AppendUint32(m, uint32(len(f.text)))
		}
		m = append(append(m, f.text...), 0)
	}
	le.PutUint32(m[12:], uint32(len(m)-start))
	return append(pad(m, 8), body...)
}

func pad(b []byte, n int) []byte {
	for len(b)%n != 0 {
		b = append(b, 0)
	}
	return b
}

// message is what is needed of one that came.
type message struct {
	kind    byte
	replyTo uint32
	body    []byte
	// path and member are those of a signal.
	path, member string
}

func read(r io.Reader) (*message, error) {
	var head [16]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	if head[0] != 'l' { // systemd writes in the byte order of its machine, and agents are made for little-endian ones
		return nil, errors.New("not a D-Bus message in this machine's format")
	}
	m := &message{kind: head[1]}
	body, fields := binary.LittleEndian.Uint32(head[4:]), binary.LittleEndian.Uint32(head[12:])
	if body > maxMessage || fields > maxMessage {
		return nil, errors.New("the D-Bus message is too long")
	}
	padded := (fields + 7) &^ 7
	b := make([]byte, padded+body)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	m.body = b[padded:]
	d := &decoder{b: b[:fields]}
	for d.err == nil && d.at < len(d.b) {
		d.align(8)
		code := d.byte()
		sig := d.signature()
		switch {
		case code == fieldReplySerial && sig == "u":
			m.replyTo = d.uint32()
		case code == fieldPath && sig == "o":
			m.path = d.text(d.uint32())
		case code == fieldMember && sig == "s":
			m.member = d.text(d.uint32())
		default:
			d.skip(sig)
		}
	}
	return m, d.err
}
