package jobs

import "volant/controller/server/model"

// Window is a maintenance window.
type Window = model.Window
