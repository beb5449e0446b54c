// A health check that asks a server with net/http.
package main

func main() {}
