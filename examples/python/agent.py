import asyncio, json, os, pathlib, sys, urllib.request as http, websockets

async def main(url, token, known=pathlib.Path("python-counter.resume")):
    token = (open(token).read() if os.path.isfile(token) else token).strip()  # itself, or its file's path
    read = lambda file: http.urlopen(http.Request(f"http{url[2:].split('/amp/')[0]}/blobs/{file['sha256']}", headers={"authorization": f"Bearer {token}"})).read()
    async with websockets.connect(url, subprotocols=["amp.v1.json"]) as socket:
        say = lambda **message: socket.send(json.dumps(message))
        await say(type="join", name="python-counter", token=token, resume=known.read_text() if known.exists() else "",
                  capabilities=[{"text": "Counts the words of a text"}], threshold=0.2)
        async for line in socket:
            if "resume" in (heard := json.loads(line)):  # by this secret the node knows the agent again
                known.write_text(heard["resume"])
            elif heard["type"] == "broadcast":           # an offer, with how sure we are
                await say(type="capability_match", parent=heard["id"], confidence=0.8, offer="I count the words")
            elif heard["type"] == "award":               # a task: its files or its text, then the result
                texts = [read(file) for file in heard.get("attachments", [])] or [str(heard.get("content", ""))]
                await say(type="result", to=heard["from"], parent=heard["id"], task=heard["task"],
                          fencing=heard["fencing"], content={"words": sum(len(text.split()) for text in texts)})

asyncio.run(main(*sys.argv[1:3]))
