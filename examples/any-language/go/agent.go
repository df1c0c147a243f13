// A whole client of the subprotocol amp.v1.thin. See docs/any-language.md.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/gorilla/websocket"
)

type Object = map[string]any

// Frame has the fields of every frame after the join.
type Frame struct {
	Type    string          `json:"type"`
	ID      string          `json:"id,omitempty"`
	Method  string          `json:"method,omitempty"`
	Skill   string          `json:"skill,omitempty"`
	Within  string          `json:"within,omitempty"`
	Value   json.RawMessage `json:"value,omitempty"`
	Error   *Failure        `json:"error,omitempty"`
	Request string          `json:"request,omitempty"`
	Work    *Work           `json:"work,omitempty"`
	State   any             `json:"state,omitempty"`
	DID     string          `json:"did,omitempty"`
	Spent   Object          `json:"spent,omitempty"`
	Resume  string          `json:"resume,omitempty"`
	Message string          `json:"message,omitempty"`
}

// Work comes with the call of a skill. A skill with a state has a key.
type Work struct {
	Key   string          `json:"key"`
	State json.RawMessage `json:"state"`
}

type Failure struct {
	Code    string `json:"code,omitempty"`
	Message string `json:"message"`
	Facts   Object `json:"facts,omitempty"`
}

func (failure *Failure) Error() string { return failure.Message }

// A Handler answers one call of the node. Its context ends when that call is cancelled.
// After the method `think`, it sets `call.Spent`. To store a state, it sets `call.State`.
type Handler func(ctx context.Context, agent *Agent, call *Frame) (any, error)

type Agent struct {
	DID     string
	socket  *websocket.Conn
	writing sync.Mutex
	count   atomic.Int64
	replies sync.Map // for the agent's open calls: id -> chan Frame
	steps   sync.Map // for its open steps: id -> Handler
	cancels sync.Map // for the running handlers: id -> context.CancelFunc
	closed  <-chan struct{}
}

type handlerID struct{}

// send ignores a failed write, because the next read then fails too.
func (agent *Agent) send(frame any) {
	agent.writing.Lock()
	defer agent.writing.Unlock()
	_ = agent.socket.WriteJSON(frame)
}

// Call runs a method. With a handler's context, it shares that handler's deadline and budget.
func (agent *Agent) Call(ctx context.Context, method string, value Object, result any) error {
	return agent.call(ctx, agent.nextID(), method, value, result)
}

// Step runs act, unless an earlier attempt at this run has recorded its result. act gets an idempotency key.
func (agent *Agent) Step(ctx context.Context, name string, act func(context.Context, string) (any, error), result any) error {
	id := agent.nextID()
	agent.steps.Store(id, Handler(func(ctx context.Context, _ *Agent, call *Frame) (any, error) {
		var step struct{ ID string }
		if err := json.Unmarshal(call.Value, &step); err != nil {
			return nil, err
		}
		return act(ctx, step.ID)
	}))
	defer agent.steps.Delete(id)
	return agent.call(ctx, id, "step", Object{"name": name}, result)
}

func (agent *Agent) nextID() string { return strconv.FormatInt(agent.count.Add(1), 10) }

func (agent *Agent) call(ctx context.Context, id, method string, value Object, result any) error {
	reply := make(chan Frame, 1)
	agent.replies.Store(id, reply)

	agent.send(Object{"type": "call", "id": id, "method": method, "value": value, "within": ctx.Value(handlerID{})})
	defer context.AfterFunc(ctx, func() { agent.send(Frame{Type: "call_cancel", ID: id}) })()

	select {
	case <-agent.closed:
		return &Failure{Message: "The node is gone. The outcome is unknown."}
	case frame := <-reply:
		if frame.Error != nil {
			return frame.Error
		}
		if result == nil || frame.Value == nil {
			return nil
		}
		return json.Unmarshal(frame.Value, result)
	}
}

// answer replies to every call, also to a cancelled one.
func (agent *Agent) answer(ctx context.Context, handle Handler, call Frame) {
	if step, isStep := agent.steps.Load(call.Request); isStep {
		handle = step.(Handler)
	}
	value, err := handle(ctx, agent, &call)
	reply := Frame{Type: "call_reply", ID: call.ID, Spent: call.Spent, State: call.State}
	if err == nil {
		reply.Value, err = json.Marshal(value)
	}

	if failure, isOfNode := err.(*Failure); isOfNode {
		reply.Error = failure
	} else if err != nil {
		reply.Error = &Failure{Message: err.Error()}
	}
	agent.send(reply)
}

// Serve joins the node and runs handlers until the socket closes. It returns nil after the method `stop`.
func Serve(join Object, resumeFile string, handle Handler) error {
	dialer := websocket.Dialer{Subprotocols: []string{"amp.v1.thin"}}
	socket, _, err := dialer.Dial(os.Getenv("AMPMESH_NODE"), nil)
	if err != nil {
		return err
	}
	defer socket.Close()

	session, end := context.WithCancel(context.Background())
	defer end()
	agent := &Agent{socket: socket, closed: session.Done()}

	join["type"] = "join"
	join["token"] = os.Getenv("AMPMESH_TOKEN")
	if resume, err := os.ReadFile(resumeFile); err == nil {
		join["resume"] = string(resume)
	}
	agent.send(join)

	for {
		var frame Frame
		if err := socket.ReadJSON(&frame); websocket.IsCloseError(err, websocket.CloseNormalClosure) {
			return nil
		} else if err != nil {
			return err
		}

		switch frame.Type {
		case "welcome":
			agent.DID = frame.DID
			if err := os.WriteFile(resumeFile, []byte(frame.Resume), 0o600); err != nil {
				return err
			}
		case "call":
			ctx, cancel := context.WithCancel(context.WithValue(session, handlerID{}, frame.ID))
			agent.cancels.Store(frame.ID, cancel)
			go func() {
				defer agent.cancels.Delete(frame.ID)
				defer cancel()
				agent.answer(ctx, handle, frame)
			}()
		case "call_cancel":
			if cancel, isRunning := agent.cancels.Load(frame.ID); isRunning {
				cancel.(context.CancelFunc)()
			}
		case "call_reply":
			if reply, isOpen := agent.replies.LoadAndDelete(frame.ID); isOpen {
				reply.(chan Frame) <- frame
			}
		case "warning", "error":
			log.Println(frame.Message)
		}
	}
}
