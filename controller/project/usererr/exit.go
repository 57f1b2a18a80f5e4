package usererr

import "fmt"

// Exit says that a Python plugin has called sys.exit where that ends ansible-core's own process.
// The plugin has printed what it had to say, so a command ends with Code and adds no message.
type Exit struct{ Code int }

func (e *Exit) Error() string { return fmt.Sprintf("a plugin exited with status %d", e.Code) }
