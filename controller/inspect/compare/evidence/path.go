package evidence

import (
	"fmt"

	"volant/internal/py/value"
)

// Path identifies a task or play as FILE:LINE.COLUMN, because a line can have several. In a JSON
// file, the line is 0 and the column is the number of the mapping.
func Path(pos value.Pos) string { return fmt.Sprintf("%s:%d.%d", pos.File, pos.Line, pos.Column) }
