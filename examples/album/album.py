#!/usr/bin/python3
"""An album: 200 thumbnails, one zip when all are done, then a mail. Fila keeps all the state.

usage: album.py work               handles tasks until it is stopped; start as many as you like
       album.py add FOLDER EMAIL   paints 200 photos into the folder, and orders their album
"""

import hashlib
import sys
import zipfile
from email.message import EmailMessage
from pathlib import Path

import fila

PHOTOS, SIDE, STEP = 200, 128, 8  # a thumbnail has every 8th pixel of every 8th row


def paint(folder: Path) -> None:
    """Grey squares in the PGM format stand in for a customer's upload."""
    folder.mkdir(parents=True, exist_ok=True)
    for number in range(PHOTOS):
        (folder / f"{number:03}.pgm").write_bytes(b"P5 %d %d 255\n" % (SIDE, SIDE) + bytes([number]) * SIDE * SIDE)


def shrink(photo: bytes) -> bytes:
    pixels = photo.partition(b"\n")[2]
    rows = [pixels[row * SIDE:(row + 1) * SIDE:STEP] for row in range(0, SIDE, STEP)]
    return b"P5 %d %d 255\n" % (SIDE // STEP, SIDE // STEP) + b"".join(rows)


def order(client: fila.Client, folder: Path, customer: str) -> str:
    """Returns the name of the set. After a crash, call it again: within 10 minutes, no task is added twice."""
    client.configure_queue("thumbnails", max_leased_per_group=4)  # so one customer can't take all workers
    album = f"album-{hashlib.sha256(bytes(folder)).hexdigest()[:16]}"
    client.open_set(album, "zips", {"folder": folder, "customer": customer})
    tasks = [fila.NewTask(str(photo), id=f"{album}/{photo.name}", group=customer) for photo in folder.glob("*.pgm")]
    client.enqueue_many("thumbnails", tasks, set=album)
    client.close_set(album)
    return album


@fila.worker("thumbnails", concurrency=8)
def thumbnail(task: fila.Task) -> None:
    photo = Path(task.text)
    if not photo.exists():
        raise fila.Reject(f"{photo} is gone")  # it counts as failed, and the album goes on without it
    (photo.parent / "small").mkdir(exist_ok=True)
    (photo.parent / "small" / photo.name).write_bytes(shrink(photo.read_bytes()))


@fila.worker("zips")
def pack(task: fila.Task) -> fila.Done:
    """Handles the set's follow-up task. The mail is added if and only if this task gets done."""
    album, counts = task.json(), task.finished_set
    assert counts, "only sets add tasks to this queue"
    thumbnails = sorted(Path(album["folder"]).glob("small/*.pgm"))
    with zipfile.ZipFile(Path(album["folder"], "album.zip"), "w") as archive:
        for number, path in enumerate(thumbnails):
            task.progress(number, len(thumbnails), path.name)
            archive.write(path, path.name)
    return fila.Done(archive.filename, then=[("mails", {**album, "done": counts.done, "failed": counts.failed})])


@fila.worker("mails")
def mail(task: fila.Task) -> None:
    """Writes the mail next to the zip. Give it to smtplib to send it."""
    album, message = task.json(), EmailMessage()
    message["To"], message["Subject"] = album["customer"], "Your album is ready"
    message.set_content(f"It has {album['done']} photos; {album['failed']} could not be read.")
    Path(album["folder"], f"{task.id}.eml").write_bytes(bytes(message))  # a task that comes twice writes one file


if __name__ == "__main__":
    client = fila.Client()
    if sys.argv[1:] == ["work"]:
        client.run(thumbnail, pack, mail)
    elif len(sys.argv) == 4 and sys.argv[1] == "add":
        folder = Path(sys.argv[2]).resolve()
        paint(folder)
        finished = client.wait_set(order(client, folder, sys.argv[3]))
        print(f"{finished.done} thumbnails are in {client.wait(finished.follow_up).text}")
    else:
        sys.exit(__doc__)
