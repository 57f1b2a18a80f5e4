package runspec

import (
	"slices"
	"strings"

	"volant/controller/change/undo"
	"volant/controller/server/model"
)

// maxKeptTotal bounds the bytes of the items that an undo keeps, which become its arguments.
const maxKeptTotal = 32 << 10

// CleanKept returns the items that an undo keeps, sorted and without duplicates, so that equal
// requests have one digest. The error is a model.UserError.
func CleanKept(items []string) ([]string, error) {
	items, err := undo.CleanKept(items)
	if err != nil {
		return nil, model.Errorf("The items to keep are invalid: %s.", err)
	}
	slices.Sort(items)

	total := 0
	for _, item := range items {
		isVisible := model.Legible(item) && !strings.ContainsAny(item, "\n\t") // an approver must see what stays
		if !isVisible {
			return nil, model.Errorf("The item to keep %.100q has invisible characters.", item)
		}
		total += len(item)
	}
	if total > maxKeptTotal {
		return nil, model.Errorf("The names of the items to keep exceed %d KiB. Name their directory instead.", maxKeptTotal>>10)
	}
	return items, nil
}
