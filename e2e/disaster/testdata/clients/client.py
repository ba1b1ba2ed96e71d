"""Python's requests library, with a session that keeps connections open. The argument is the URL."""

import os
import sys
import threading
import time

import requests

url = sys.argv[1]
session = requests.Session()


def send():
    try:
        response = session.post(url, data="order", timeout=5)
        response.raise_for_status()
        return f"ok {response.text}"
    except requests.RequestException as error:
        return f"error {error}"


def record():
    sent = time.time()
    outcome = send()
    os.write(1, f"result {sent * 1000:.0f} {time.time() * 1000:.0f} {outcome}\n".encode())


while True:
    threading.Thread(target=record).start()
    time.sleep(1)
