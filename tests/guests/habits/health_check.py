import json
import logging
import urllib.request
import uuid
from datetime import datetime

from runner_plugin import finding

SETTINGS = {"url": {"default": ""}}


def health_check(cluster, newcomer, settings):
    print("printed in", datetime.now().year)
    logging.getLogger(__name__).warning("logged")
    headers = {"Content-Type": "application/json", "X-Request-Id": str(uuid.uuid4())}
    request = urllib.request.Request(settings["url"], json.dumps({"node": newcomer.name()}).encode(), headers)
    with urllib.request.urlopen(request, timeout=9) as response:
        city = json.load(response)["city"]
        return [finding("warning", "answered", f"{response.status} {response.headers['Via']} {city}")]
