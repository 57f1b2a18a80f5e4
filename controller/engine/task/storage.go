package task

import (
	"volant/actions"
)

// requireStorage is called before an item starts. If the item could change a host while the
// controller cannot write what undo and resume need, it fails the host, whatever ignore_errors and
// rescue say. Items that are running finish, since a canceled one may leave half of its change.
func (it *item) requireStorage() error {
	if it.Unwritable == nil || it.cannotChange() {
		return nil
	}
	if err := it.Unwritable(); err != nil {
		it.out.refused, it.out.IgnoreErrors = true, false
		return actions.Fail("The task was not started, because the controller cannot keep track of its changes: %s.", err)
	}
	return nil
}
