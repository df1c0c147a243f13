"""A converter for shared folders. It prints a recording as Markdown, with a heading for each minute."""

import argparse
import subprocess
import sys
from collections.abc import Iterator
from itertools import groupby

import numpy as np
from numpy.typing import NDArray
from transformers import pipeline

# Whisper hears up to 30 s at 16 kHz.
RATE = 16_000
FRAME = RATE // 10
FRAMES_MAX = 300
# A piece ends at a pause of this many frames, or else at its quietest frame after 20 s.
PAUSE_FRAMES = 15
FRAMES_MIN = 200
# Whisper invents words for silence, so a frame below this share of the loud frames starts no piece.
SILENT_SHARE = 0.03

Samples = NDArray[np.float32]


def decode(path: str) -> Samples:
    command = ["ffmpeg", "-nostdin", "-v", "error", "-i", f"file:{path}", "-ac", "1", "-ar", str(RATE), "-f", "f32le", "-"]
    decoded = subprocess.run(command, capture_output=True, check=False)
    if decoded.returncode != 0 or not decoded.stdout:
        sys.exit(f"ffmpeg finds no sound in the file. {decoded.stderr.decode(errors='replace').strip()}")
    return np.frombuffer(decoded.stdout, np.float32)


def split_at_pauses(samples: Samples) -> Iterator[tuple[float, Samples]]:
    """Yields each piece of speech with its start, in seconds."""
    loudness = np.array([np.abs(samples[at : at + FRAME]).mean() for at in range(0, len(samples), FRAME)])
    is_silent = loudness <= max(1e-4, SILENT_SHARE * np.percentile(loudness, 99))
    start = 0

    while start < len(loudness):
        if is_silent[start]:
            start += 1
            continue

        ends = range(start + 1, start + FRAMES_MAX)
        end = next((at + 1 for at in ends if is_silent[at : at + PAUSE_FRAMES].all()), None)
        if end is None:
            end = start + FRAMES_MIN + int(loudness[start + FRAMES_MIN : start + FRAMES_MAX].argmin())
        yield start * FRAME / RATE, samples[start * FRAME : end * FRAME]
        start = end


def transcribe(samples: Samples, model: str) -> Iterator[tuple[int, str]]:
    """Yields each sentence with the minute in which it begins."""
    recognize = pipeline("automatic-speech-recognition", model=model)
    for start, piece in split_at_pauses(samples):
        result = recognize(piece.copy(), return_timestamps=True, generate_kwargs={"num_beams": 1})
        for chunk in result["chunks"]:
            yield int((start + (chunk["timestamp"][0] or 0)) // 60), chunk["text"].strip()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("recording")
    parser.add_argument("--model", default="openai/whisper-base")
    given = parser.parse_args()

    for minute, sentences in groupby(transcribe(decode(given.recording), given.model), key=lambda one: one[0]):
        text = " ".join(sentence for _, sentence in sentences)
        sys.stdout.buffer.write(f"## {minute}:00 to {minute + 1}:00\n\n{text}\n\n".encode())


if __name__ == "__main__":
    main()
