package dbus

import (
	"context"
	"errors"
	"os"
	"time"
)

// matches select the signals that a message bus forwards. systemd's own socket sends all of them.
var matches = []string{
	"type='signal',sender='" + manager + "',member='PropertiesChanged',arg0='" + manager + ".Unit'",
	"type='signal',sender='" + manager + "',member='UnitFilesChanged'",
	"type='signal',sender='" + manager + "',member='Reloading'",
	"type='signal',sender='org.freedesktop.DBus',member='NameOwnerChanged',arg0='" + manager + "'",
}

// Manager returns the properties of systemd itself.
func Manager() (Properties, error) {
	socket, destination := route()
	return ask(socket, destination, "/org/freedesktop/systemd1")
}

func route() (socket, destination string) {
	if os.Geteuid() == 0 {
		return privateSocket, ""
	}
	return systemSocket, manager
}

// Listen calls changed with the path of each object of systemd whose properties change; see UnitPath. The
// path is empty if any unit may have changed, and in a first call when the subscription has started.
// Listen returns when ctx ends, or when systemd or the bus goes away.
func Listen(ctx context.Context, changed func(path string)) error {
	socket, destination := route()
	c, err := dial(socket, destination)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // nothing is left to send
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	var calls []byte
	serial := uint32(3)
	if destination != "" {
		for _, match := range matches {
			calls = append(calls, call(serial, "org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus", "AddMatch", match)...)
			serial++
		}
	}
	_, err = c.Write(append(calls, call(2, destination, "/org/freedesktop/systemd1", manager+".Manager", "Subscribe")...))
	for err == nil {
		var m *message
		switch m, err = read(c.r); {
		case err != nil:
		case m.kind == errorReply:
			err = ErrRejected
		case m.replyTo == 2:
			err = c.SetDeadline(time.Time{})
			changed("")
		case m.member == "NameOwnerChanged":
			err = errors.New("systemd has left or joined the bus")
		case m.member == "PropertiesChanged":
			changed(m.path)
		case m.member == "UnitFilesChanged", m.member == "Reloading":
			changed("")
		}
	}
	return err
}
