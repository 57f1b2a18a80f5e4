package callhome

import (
	"bufio"
	"encoding/json"
	"io"

	"volant/hostagent/home"
	"volant/wire/outbound"
)

// followKeys applies the lists of controllers that follow the Welcome, until the stream ends.
func (c *Caller) followKeys(s home.Call, nonce string, stream io.Reader) {
	lines := bufio.NewScanner(stream)
	lines.Buffer(nil, outbound.MaxSignedKeys)
	for lines.Scan() {
		var signed outbound.SignedKeys
		err := json.Unmarshal(lines.Bytes(), &signed)
		if err == nil {
			err = c.Home.ReplaceKeys(s.Relay, nonce, &signed)
		}
		if err != nil {
			c.Log.Warn("The server's list of controllers was not applied", "err", err)
		}
	}
}
