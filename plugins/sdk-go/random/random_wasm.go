//go:build wasm

package random

import random "runner.dev/plugin/internal/wit/runner_plugin_random"

func bytes(n int) []byte { return random.Bytes(uint32(n)) }
