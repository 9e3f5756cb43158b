<?php
// The jobs of servers.py in PHP.

function record(string $event): void
{
    $line = "$event $_SERVER[HTTP_FILA_TASK_ID] $_SERVER[HTTP_FILA_ATTEMPT] $_SERVER[HTTP_FILA_SNOOZES]\n";
    file_put_contents('records', $line, FILE_APPEND);
}

chdir(getenv('FOLDER'));  // PHP starts a script in the script's folder
[$steps, $then] = explode(' ', file_get_contents('php://input'));
record('began');
header('Content-Type: text/plain');
for ($step = 0; $step < (int) $steps; $step++) {
    echo str_repeat(sprintf("%07d\n", $step), 1024);
    flush();
}
if ($then === 'hold') {
    record('held');
    while (file_exists('hold')) {
        usleep(20000);
        clearstatcache();
    }
} elseif ($then === 'throw') {
    throw new RuntimeException('the job failed');
} elseif ($then === 'crash') {
    posix_kill(0, 9);
}
record('finished');
echo "end\n";
