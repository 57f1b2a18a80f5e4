package fleet

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

func TestLostTaskNamesRefusal(t *testing.T) {
	for code, want := range map[session.Code]string{
		session.CodeRefused:  "the agent refused the connection: read-only",
		session.CodeShutdown: "the agent stopped",
	} {
		ours, theirs := session.Pipe()
		_ = theirs.Close(code, "read-only")
		<-ours.Context().Done()
		var reply bytes.Buffer
		if err := frame.NewWriter(&reply).Send(&wire.State{State: wire.StateUnknown}); err != nil {
			t.Fatal(err)
		}

		x := exchange{r: &Request{}, sent: &wire.Hello{JournalID: "first"}, over: &conn{quic: ours}}
		again, err := x.state(&conn{hello: &wire.Hello{JournalID: "second"}}, &slot{r: frame.NewReader(&reply)})
		if again || !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %t, %v; want ErrLost with %q", again, err, want)
		}
	}
}
