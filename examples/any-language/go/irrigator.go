// A durable agent. Kill `survey irrigator` while it waters, and start it again: the valve opens only once.
package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

var irrigateSkill = Object{
	"name":        "irrigate",
	"description": "Waters a field",
	"state":       Object{"name": "field", "initial": Object{"waterings": 0}},
}

// irrigate runs again from its first line after a crash. Steps that are recorded then return at once.
func irrigate(ctx context.Context, agent *Agent, call *Frame) (any, error) {
	var field struct {
		Waterings int `json:"waterings"`
	}
	if err := json.Unmarshal(call.Work.State, &field); err != nil {
		return nil, err
	}

	turnValve := func(how string) error {
		return agent.Step(ctx, how, func(context.Context, string) (any, error) {
			fmt.Printf("%s the valve of %s\n", how, call.Work.Key)
			return nil, nil
		}, nil)
	}

	if err := turnValve("open"); err != nil {
		return nil, err
	}
	if err := agent.Call(ctx, "sleep", Object{"ms": 10_000}, nil); err != nil {
		return nil, err
	}
	if err := turnValve("close"); err != nil {
		return nil, err
	}

	field.Waterings++
	call.State = field
	return fmt.Sprintf("That was watering %d of %s.", field.Waterings, call.Work.Key), nil
}

func irrigator(key ed25519.PrivateKey) Handler {
	return func(ctx context.Context, agent *Agent, call *Frame) (any, error) {
		switch call.Method {
		case "onStart":
			fmt.Println("ready")
			return nil, nil
		case "onPermit":
			return signPermit(key, agent.DID, call.Value)
		}
		return irrigate(ctx, agent, call)
	}
}

// signPermit lets this agent, and no other, use the states of the key. Go writes bytes as base64.
func signPermit(key ed25519.PrivateKey, did string, value json.RawMessage) ([]byte, error) {
	var text string
	if err := json.Unmarshal(value, &text); err != nil {
		return nil, err
	}
	if !strings.HasPrefix(text, "amp/1/permit\n") || !strings.HasSuffix(text, " "+did) {
		return nil, errors.New("that is no permit for this agent")
	}
	return ed25519.Sign(key, []byte(text)), nil
}

// loadStateKey creates the key at its first use. Only agents with this file can read the states.
func loadStateKey(file string) (ed25519.PrivateKey, error) {
	seed, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		seed = make([]byte, ed25519.SeedSize)
		rand.Read(seed)
		err = os.WriteFile(file, seed, 0o600)
	}
	if err != nil {
		return nil, err
	}
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("%s is no key", file)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}
