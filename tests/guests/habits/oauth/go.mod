module example.org/asks

go 1.26

require (
	golang.org/x/oauth2 v0.36.0
	runner.dev/plugin v0.0.0
)

replace runner.dev/plugin => ./.runner/sdk-go
