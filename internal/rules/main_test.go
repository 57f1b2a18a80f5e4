// Package rules tests the conventions of the repository: imports, vocabulary, links, test tiers
// and the scripts that run the tests. Its tests run in the root directory of the checkout.
package rules

import (
	"log"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
