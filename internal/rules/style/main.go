// Command style checks the lines of Go, shell and Python files that are newer than a commit:
//
//	style COMMIT
//
// A Go expression that mixes && and || must have parentheses, and a line that is a comment must
// end by column 100. Files in testdata are not checked.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxColumns = 100
	tabColumns = 4

	mixedOperators = "add parentheses where && and || are mixed, or name the parts"
	longComment    = "wrap the comment at 100 columns"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: style COMMIT")
	}
	findings, err := check(os.Args[1])
	if err != nil {
		log.Fatal("style: ", err)
	}
	if len(findings) > 0 {
		log.Fatal(strings.Join(findings, "\n"))
	}
}

// check returns the findings in the lines that are newer than the commit.
func check(commit string) ([]string, error) {
	added, err := addedLines(commit)
	if err != nil {
		return nil, err
	}

	var findings []string
	for _, file := range slices.Sorted(maps.Keys(added)) {
		messages, err := checkFile(file)
		if err != nil {
			return nil, err
		}
		for _, line := range slices.Sorted(maps.Keys(messages)) {
			if added[file].contain(line) {
				findings = append(findings, fmt.Sprintf("%s:%d: %s", file, line, messages[line]))
			}
		}
	}
	return findings, nil
}

// checkFile returns the findings of a whole file, by line.
func checkFile(file string) (map[int]string, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(file, ".go") {
		return longComments(string(source), "# "), nil
	}

	messages := longComments(string(source), "// ")
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for node := range ast.Preorder(parsed) {
		or, ok := node.(*ast.BinaryExpr)
		if !ok || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
				messages[positions.Position(and.OpPos).Line] = mixedOperators
				messages[positions.Position(or.OpPos).Line] = mixedOperators
			}
		}
	}
	return messages, nil
}

// longComments returns the findings for lines that start with the marker. A comment of one word,
// such as a URL, cannot be wrapped.
func longComments(source, marker string) map[int]string {
	messages := map[int]string{}
	for i, line := range strings.Split(source, "\n") {
		text, isComment := strings.CutPrefix(strings.TrimSpace(line), marker)
		columns := utf8.RuneCountInString(line) + strings.Count(line, "\t")*(tabColumns-1)
		if isComment && columns > maxColumns && strings.Contains(text, " ") {
			messages[i+1] = longComment
		}
	}
	return messages
}
