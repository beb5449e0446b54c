module example.org/tells

go 1.26

require (
	github.com/slack-go/slack v0.36.0
	runner.dev/plugin v0.0.0
)

require github.com/gorilla/websocket v1.5.3 // indirect

replace runner.dev/plugin => ./.runner/sdk-go
