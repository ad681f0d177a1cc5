"""The registry that answers under Docker Hub's name. It has the images of guide_images.py, fails when it is told to, and deletes old manifests."""
import json
from pathlib import Path

import guide_images
from certificates import Authority
from hosts import Hosts
from public_registry import PublicRegistry
from scripted_registry import Answer, Request, refusal

NAME = "registry-1.docker.io"
TROUBLES = ("limited", "down", "flaky")
FLAKY_EVERY = 3


class Hub(PublicRegistry):
    """`trouble` is one of TROUBLES, or empty. `failures` counts the requests that it has cost."""

    def __init__(self, hosts: Hosts, folder: Path):
        self.authority = Authority(folder)
        super().__init__(hosts, NAME, self.authority.issue("registry", f"DNS:{NAME}"))
        self.trouble, self.failures = "", 0
        for image in guide_images.SETTINGS:
            guide_images.publish(self, image)

    def guard(self, request: Request) -> Answer | None:
        self.is_limited = self.trouble == "limited"
        answer = super().guard(request)
        if self.trouble == "down":
            answer = refusal(503, "UNAVAILABLE", "try again later")
        elif self.trouble == "flaky" and not answer and len(self.requests) % FLAKY_EVERY == 0:
            answer = self.usual(request)
            answer.cut = len(answer.body) // 2
        self.failures += bool(answer and (answer.status in (429, 503) or answer.cut is not None))
        return answer

    def retag(self, tag: str, *images: dict) -> None:
        for old in json.loads(self.blobs.get(self.tags.get(tag), b"{}")).get("manifests", []):
            del self.blobs[old["digest"]]
        super().retag(tag, *images)
