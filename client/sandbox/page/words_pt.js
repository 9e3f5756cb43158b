// The texts of words_en.js in Brazilian Portuguese.

export const PORTUGUESE = {
  tally: "Placar",
  confirmed: "confirmadas",
  confirmed_means: "Tarefas das quais o produtor tem um recibo",
  done: "feitas",
  done_means: "Tarefas confirmadas que um worker terminou",
  waiting: "à espera",
  waiting_means: "Tarefas confirmadas que o cluster ainda tem",
  repeated: "repetidas",
  repeated_means: "Quantas vezes um worker começou uma tarefa que já tinha sido começada",
  lost: "perdidas",
  lost_means: "Tarefas confirmadas que nenhum worker terminou e que o cluster não tem mais",
  unconfirmed: "Ainda sem recibo: {count}.",
  elsewhere: "Encerradas fora do sandbox: {count}.",
  reset: "Zerar",
  reset_means: "Esquece as tarefas feitas ou perdidas",
  checked: "Conferido com o cluster.",
  unchecked: "Sem líder para conferir.",

  node: "Nó {nodes}",
  kill: "Matar",
  kill_means: "kill -9: o processo termina na hora",
  restart: "Reiniciar",
  restart_means: "Inicia um novo processo com o mesmo disco",
  freeze: "Congelar",
  freeze_means: "kill -STOP: o processo para, e suas conexões continuam abertas",
  thaw: "Retomar",
  thaw_means: "kill -CONT: o processo continua",
  send_here: "Enviar",
  send_here_means: "Envia uma tarefa a este nó",
  page_means: "Abrir a página deste nó",
  tasks: "Tarefas",
  send_one: "Enviar 1",
  send_one_means: "Envia uma tarefa ao líder e a repete até receber um recibo",
  send_ten: "Enviar 10",
  send_ten_means: "Envia dez tarefas de uma vez",
  steady: "Sem parar",
  steady_means: "Uma tarefa por segundo",
  steady_off: "Parar o envio",
  steady_off_means: "Para de enviar uma tarefa por segundo",
  workers: "Workers",
  worker: "Iniciar um",
  worker_means: "Inicia fila work, que leva 0,2 s por tarefa",
  dying_worker: "Um que morre",
  dying_worker_means: "Inicia um worker que é morto depois de pegar uma tarefa, antes do ack",
  stop_workers: "Parar",
  stop_workers_means: "Para todos os workers",
  link: "Ligação {nodes}",
  links: "Ligações",
  works: "boa",
  works_means: "Leva tudo na hora",
  slow: "lenta",
  slow_means: "Acrescenta 0,1 s em cada sentido",
  cut: "cortada",
  cut_means: "Derruba as conexões entre estes nós e não deixa passar novas",
  mutex: "Mutex",
  cached: "cached",
  cached_means: "O líder fica com a seção crítica. A troca reinicia os nós",
  classic: "classic",
  classic_means: "Cada nó pede a seção crítica. A troca reinicia os nós",
  all: "Cluster",
  heal: "Consertar tudo",
  heal_means: "Reinicia ou descongela todos os nós e conserta todas as ligações",
  wipe: "Apagar todos os discos",
  wipe_means: "Mata todos os nós e workers, apaga os dados dos nós, conserta as ligações e recomeça",
  wipe_warning: "Isso apaga os dados de todos os nós, e as tarefas à espera se perdem. Não é possível desfazer.",
  cancel: "Cancelar",
  gone: "O sandbox não responde. Inicie-o de novo no terminal.",
  too_many_unconfirmed: "Há tarefas demais sem recibo. Conserte o cluster primeiro.",
  too_many_waiting: "Há tarefas demais à espera. Inicie um worker primeiro.",
  too_many_workers: "Não cabem mais workers. Pare-os primeiro.",

  in_tour: "Roteiro",
  step: "Roteiro, passo {number} de {count}",
  back: "Voltar",
  next: "Próximo",
  seen: "✓ visto",
  watching: "observando …",
  late: "Nada acontece? O primeiro botão recomeça este passo.",
  tour: {
    election: {
      title: "Os nós elegem um líder",
      text: "Cada linha é um processo de verdade, e cada seta, uma mensagem. Use qualquer botão quando quiser: o " +
          "primeiro botão de cada passo conserta o cluster.",
      moves: [[
        "Mostrar a eleição",
        "O maior id vence (Bully). Mas ele só lidera depois que a maioria lhe envia “promise”, então nunca há dois " +
            "líderes. Clique numa seta para ver o que ela significa."
      ]],
    },
    commit: {
      title: "A maioria confirma uma tarefa",
      text: "O produtor só recebe o recibo quando a maioria dos nós tem a tarefa em disco (commit em duas fases).",
      moves: [
        [
          "Enviar uma tarefa ao nó 1",
          "O nó 1 a encaminha ao líder, que envia “prepare”. Com “prepare ok” da maioria, vem o commit. Clique numa " +
              "seta: os logs abaixo do diagrama mostram aquele momento."
        ],
        [
          "Congelar os seguidores e enviar",
          "Veja o log do nó {top}. A entrada só com contorno está preparada, mas apenas naquele disco. Não houve " +
              "commit, e o placar mostra que falta o recibo."
        ],
        ["Descongelá-los", "Há maioria de novo. A entrada está preenchida em todos os logs, e o recibo chegou."],
      ],
    },
    work: {
      title: "Um worker faz a tarefa",
      text: "O worker só recebe um lease da tarefa. Ela fica no cluster até ele enviar o ack.",
      moves: [[
        "Enviar uma tarefa e iniciar um worker",
        "O diagrama segue esta tarefa: o líder a adicionou, entregou e concluiu. Cada etapa é uma entrada do log, " +
            "gravada pela maioria. No placar, “à espera” virou “feitas”."
      ]],
    },
    failover: {
      title: "O líder falha",
      text: "Derrube o líder enquanto as tarefas fluem, e fique de olho em “perdidas”.",
      moves: [
        [
          "Enviar sem parar, com um worker",
          "Uma tarefa por segundo é confirmada e feita. O nó {top} lidera: sua linha é grossa."
        ],
        [
          "Matar o líder",
          "As conexões dele caem, então os outros percebem na hora e elegem um novo líder. O diagrama fica parado nessa eleição, mas o placar continua."
        ],
        ["Reiniciá-lo", "O nó {top} se atualiza e pede a liderança. O líder termina suas chamadas e a entrega."],
        [
          "Congelar o líder",
          "Agora nada cai. Após 0,4 s sem heartbeats, os outros fazem nova eleição. Aperte “Retomar” no nó " +
              "{top} para vê-lo descobrir que não lidera mais."
        ],
      ],
    },
    disks: {
      title: "Todos os nós falham",
      text: "Uma tarefa confirmada está em disco, então não depende de nenhum processo.",
      moves: [
        ["Enviar três tarefas", "Não há worker, então elas contam como “à espera”."],
        ["Matar todos os nós", "Não sobrou nó para consultar, e o placar avisa isso."],
        [
          "Reiniciá-los",
          "Cada nó lê seu log, e eles elegem um líder. O placar o consultou: todas as tarefas continuam lá."
        ],
      ],
    },
    redelivery: {
      title: "Um worker morre",
      text: "Cada tarefa é entregue pelo menos uma vez. Se o lease vence sem ack, outro worker a recebe.",
      moves: [
        [
          "Iniciar um worker que morre",
          "Ele pegou uma tarefa e foi morto antes do ack. Por 5 s, ninguém mais a recebe."
        ],
        [
          "Iniciar um worker bom",
          "Quando o lease vence, o líder devolve a tarefa à fila, e ela é entregue de novo. O placar a conta em " +
              "“repetidas”. Por isso, repetir uma tarefa precisa ser seguro."
        ],
      ],
    },
    clock: {
      title: "Os nós acertam o relógio",
      text: "Os leases precisam de um só relógio. A cada 5 s, cada seguidor pergunta a hora ao líder (Cristian).",
      moves: [
        [
          "Mostrar as mensagens do relógio",
          "De cinco idas e voltas, vale a mais curta. Metade dela é o erro máximo: veja “erro (ms)” abaixo."
        ],
        [
          "Deixar lenta a ligação 1–{top}",
          "A ida e volta agora leva 0,2 s, então “erro (ms)” sobe para cerca de 100. Espere a próxima leitura."
        ],
      ],
    },
    routing: {
      title: "Uma ligação é cortada",
      text: "Um nó que não alcança o líder pede um caminho aos vizinhos (vetores de distância).",
      moves: [
        ["Cortar a ligação 1–{top}", "O nó 1 agora alcança o nó {top} por outro nó. O nó {top} continua líder."],
        [
          "Enviar uma tarefa ao nó 1",
          "Uma seta com “para {top}” ou “para 1” é um salto do desvio. O recibo chega do mesmo jeito."
        ],
      ],
    },
    mailbox: {
      title: "Não há maioria",
      text: "Um nó sozinho não pode confirmar nada. Ele não recusa as chamadas, mas as guarda numa caixa postal.",
      moves: [
        [
          "Matar os outros e enviar ao nó 1",
          "A lista abaixo diz que o nó 1 guarda a chamada. O placar mostra uma tarefa sem recibo."
        ],
        ["Reiniciar os outros", "Há um líder de novo. O nó 1 repassa a chamada, e o recibo chega."],
      ],
    },
    mutex: {
      title: "Os nós se revezam",
      text: "No modo classic, o nó que quer escrever pede a seção crítica a todos os outros (Ricart e Agrawala). " +
          "O pedido mais antigo vai primeiro.",
      moves: [[
        "Trocar o modo e enviar a todos",
        "Todos enviam “request cs”. O nó que está na seção segura o “reply cs” até terminar de " +
            "escrever. Clique nas setas: os cartões mostram quem tem a seção e quem espera."
      ]],
    },
    loss: {
      title: "O placar enxerga uma perda?",
      text:
          "Ele compara os recibos com o que os workers fizeram e com o que o cluster tem. Então ele precisa notar quando todos os discos são apagados.",
      moves: [
        ["Enviar três tarefas", "Elas estão confirmadas e esperam nos discos."],
        [
          "Apagar todos os discos",
          "O novo cluster não tem nenhuma delas, então contam como “perdidas”. Agora só um backup ajudaria. O roteiro " +
              "acaba aqui: zere o placar e tente perder uma tarefa com os outros botões."
        ],
      ],
    },
  },
};
