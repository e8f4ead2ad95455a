// Confirms receipts and seals with Go's own libraries for signed notes and Merkle trees.
//
//	GO111MODULE=off GOPATH=/usr/share/gocode go run tests/receipts/confirm.go tests/receipts/vectors.json
package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

type lot struct {
	Seal        string
	Receipts    []string
	Commitments []string
}

type storage []tlog.Hash

func (stored storage) ReadHashes(indexes []int64) ([]tlog.Hash, error) {
	hashes := make([]tlog.Hash, len(indexes))
	for at, index := range indexes {
		hashes[at] = stored[index]
	}
	return hashes, nil
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func confirm(one lot, keys note.Verifiers) {
	lines := strings.Split(must(note.Open([]byte(one.Seal), keys)).Text, "\n")
	size, root := must(strconv.ParseInt(lines[1], 10, 64)), must(tlog.ParseHash(lines[2]))
	var stored storage
	positions := map[tlog.Hash]int64{}
	for position, commitment := range one.Commitments {
		var leaf tlog.Hash
		copy(leaf[:], must(hex.DecodeString(commitment)))
		positions[leaf] = int64(position)
		stored = append(stored, must(tlog.StoredHashesForRecordHash(int64(position), leaf, stored))...)
	}
	if size != int64(len(positions)) || must(tlog.TreeHash(size, stored)) != root {
		log.Fatalf("the commitments of %s have another size or root", lines[0])
	}
	for _, receipt := range one.Receipts {
		leaf := tlog.RecordHash([]byte(must(note.Open([]byte(receipt), keys)).Text))
		proof := must(tlog.ProveRecord(size, positions[leaf], stored))
		if tlog.CheckRecord(proof, size, root, positions[leaf], leaf) != nil {
			log.Fatalf("%s does not include %s", lines[0], receipt)
		}
	}
	fmt.Printf("%s: %d bids, %d receipts confirmed\n", lines[0], size, len(one.Receipts))
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("name the file of vectors")
	}
	var vectors struct {
		Key  string
		Lots []lot
	}
	if err := json.Unmarshal(must(os.ReadFile(os.Args[1])), &vectors); err != nil || len(vectors.Lots) == 0 {
		log.Fatal("the file has no lots: ", err)
	}
	keys := note.VerifierList(must(note.NewVerifier(vectors.Key)))
	for _, one := range vectors.Lots {
		confirm(one, keys)
	}
}
