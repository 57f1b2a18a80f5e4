package decide

import "testing"

func TestServiceDoesNotListenOnThePortOfItsBackend(t *testing.T) {
	for content, want := range map[string]bool{
		"listen 127.0.0.1:81;": true,
		"port = 81":            true,
		"address=0.0.0.0:81":   true,
		"server { listen 80; location / { proxy_pass http://127.0.0.1:81; } }": false,
		"# listen 81": false,
	} {
		if MayListenOn([]byte(content), 81) != want {
			t.Errorf("%q: expected %t", content, want)
		}
	}
}
