// The survey of the README. Start `survey drone 0.9` and `survey rover 0.6`, and then `survey grower`.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/gorilla/websocket"
)

func scout(confidence float64) Handler {
	return func(ctx context.Context, agent *Agent, call *Frame) (any, error) {
		switch call.Method {
		case "onStart":
			fmt.Println("ready")
			return nil, nil
		case "onBid":
			// Requesters wait for an agent that thinks, and their budgets count it.
			if err := agent.Call(ctx, "think", nil, nil); err != nil {
				return nil, err
			}
			// Ask your LLM here, with ctx.
			call.Spent = Object{"tokens": 100}
			return confidence, nil
		case "onBallot":
			return "yes", nil
		}

		var field string
		err := json.Unmarshal(call.Value, &field)
		return fmt.Sprintf("The %s field is dry", field), err
	}
}

func survey(ctx context.Context, agent *Agent) error {
	var team struct{ Results, Workers map[string]string }
	parts := Object{"soil": Object{"skill": "probe", "input": "north"}}
	if err := agent.Call(ctx, "formCoalition", Object{"goal": "Survey the farm", "parts": parts}, &team); err != nil {
		return err
	}
	fmt.Printf("%s: %s\n", team.Workers["soil"], team.Results["soil"])

	if err := agent.Call(ctx, "graph.claim", Object{"text": team.Results["soil"]}, nil); err != nil {
		return err
	}

	var vote struct{ Outcome string }
	question := Object{"question": "Water it?", "options": []string{"yes", "no"}, "voters": []string{"drone", "rover"}}
	if err := agent.Call(ctx, "decide", question, &vote); err != nil {
		return err
	}
	fmt.Println("water:", vote.Outcome)
	return nil
}

// grower has only the handler onStart. Its work outlives that handler, and so has a context of its own.
func grower(_ context.Context, agent *Agent, _ *Frame) (any, error) {
	go func() {
		ctx := context.Background()
		if err := survey(ctx, agent); err != nil {
			log.Fatal(err)
		}
		if err := agent.Call(ctx, "stop", nil, nil); err != nil {
			log.Println(err)
		}
	}()
	return nil, nil
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("Usage: survey NAME CONFIDENCE, survey grower, or survey irrigator")
	}
	join := Object{"name": os.Args[1], "handlers": []string{"onStart"}}
	handle := grower

	if os.Args[1] == "irrigator" {
		key, err := loadStateKey("irrigator.key")
		if err != nil {
			log.Fatal(err)
		}
		join["stateKey"] = key.Public()
		join["skills"] = []Object{irrigateSkill}
		handle = irrigator(key)
	} else if len(os.Args) > 2 {
		confidence, err := strconv.ParseFloat(os.Args[2], 64)
		if err != nil {
			log.Fatal(err)
		}
		join["skills"] = []Object{{"name": "probe", "description": "Measures soil moisture", "readOnly": true}}
		join["handlers"] = []string{"onStart", "onBid", "onBallot"}
		handle = scout(confidence)
	}

	// Each node gives the agent an identity of its own.
	resumeFile := url.QueryEscape(os.Args[1]+" "+os.Getenv("AMPMESH_NODE")) + ".resume"

	for ; ; time.Sleep(time.Second) {
		err := Serve(join, resumeFile, handle)
		if err == nil {
			return
		}
		// The node has refused the agent, or another program has taken its place.
		if websocket.IsCloseError(err, websocket.ClosePolicyViolation, 4000) {
			log.Fatal(err)
		}
		log.Println(err)
	}
}
