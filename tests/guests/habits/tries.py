"""Evaluates the setting `code`, so that one build can try many habits."""

import datetime
import http.client
import importlib
import socket
import time
import urllib.request
import uuid
import zoneinfo

import dateutil.tz
import requests
from runner_plugin import finding

SETTINGS = {"code": {"default": ""}}

MODULES = [datetime, dateutil, http, importlib, requests, socket, time, urllib, uuid, zoneinfo]


def get_with_retries():
    session = requests.Session()
    retries = requests.adapters.Retry(total=2, backoff_factor=1, status_forcelist=[503])
    session.mount("https://", requests.adapters.HTTPAdapter(max_retries=retries))
    return session.get("https://a.example", timeout=1).status_code


def health_check(cluster, newcomer, settings):
    names = {module.__name__: module for module in MODULES} | {"get_with_retries": get_with_retries}
    return [finding("info", "result", str(eval(settings["code"], names)))]
