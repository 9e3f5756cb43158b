// The explanations of meanings.js in Brazilian Portuguese, under the same names.

import {EVENTS, MESSAGES} from "../protocol/meanings.js";

const OF_MESSAGES = {
  heartbeat: "Mostra que o remetente está vivo. Ecoa o último heartbeat do outro nó, o que prova que a ligação " +
      "funciona nos dois sentidos.",
  hello: "A primeira mensagem de uma conexão: quem é o remetente e a que cluster ele pertence.",
  form: "Cria um cluster quando todos os discos estão vazios, ou apresenta o cluster a um nó de disco vazio.",
  election: "Bully: o remetente suspeita do líder e pergunta a cada nó de id maior se ele vai assumir.",
  election_ok: "Bully: o remetente está vivo e tem id maior, então decide o próximo passo. Ele diz se pode liderar.",
  prevote_request: "O candidato pergunta se os outros também estão sem líder. Assim, um nó isolado não o derruba.",
  prevote: "O remetente também está sem líder. Com essa resposta da maioria, o candidato segue em frente.",
  promise_request: "O candidato inicia uma nova época e pede que os outros o sigam.",
  promise: "O remetente seguirá esta época, e nenhuma anterior. Gravou a promessa em disco e diz o que há no seu log.",
  fetch: "Faltam ao candidato entradas do log que ele escolheu, e ele as pede a um nó que as tem.",
  fetch_reply: "As entradas que faltavam ao candidato.",
  sync: "O líder sincroniza o log de um nó com o seu.",
  sync_request: "Faltam entradas ao remetente, e ele diz ao líder onde seu log termina.",
  reject: "O remetente prometeu seguir uma época maior, então o mandato deste líder acabou.",
  state_offer: "O líder não tem mais as entradas que faltam ao outro nó. Por isso, o nó copia todas as tarefas.",
  leader_announce: "A maioria tem o log do novo líder. A partir de agora, ele atende chamadas.",
  handover_request: "O remetente tem id maior que o do líder e está em dia, então pede a liderança.",
  handover: "O líder terminou suas chamadas e deixa o outro nó liderar. Nenhuma chamada falha.",
  prepare: "Primeira fase: o líder envia entradas do log. Cada uma é uma mudança em tarefas ou filas.",
  commit: "Segunda fase: um prepare sem entradas diz ao seguidor até onde o log está efetivado.",
  prepare_ok: "O remetente tem as entradas em disco. Com essa resposta da maioria, elas são efetivadas.",
  forward: "Leva uma chamada ao líder. Só o nó que está na seção crítica escreve no log.",
  forward_reply: "A resposta do líder a uma chamada que outro nó encaminhou.",
  forward_cancel: "O cliente de uma chamada encaminhada ao líder desistiu de esperar.",
  request_cs: "Ricart e Agrawala: o remetente quer entrar na seção crítica e pede permissão a todos os nós.",
  reply_cs: "Ricart e Agrawala: o remetente permite. Quem está na seção, ou tem pedido mais antigo, responde depois.",
  time_request: "Cristian: um seguidor pergunta a hora ao líder e mede quanto a resposta demora.",
  time_reply: "Cristian: a hora do líder. O erro máximo é a metade do tempo de ida e volta.",
  route: "A ligação direta está cortada, então esta mensagem passa por outro nó.",
  mailbox_push: "A mensagem para um nó inacessível fica com outro, que talvez o alcance mais tarde.",
  mailbox_deliver: "Entrega o que foi guardado para um nó que estava inacessível.",
};

// what the node did, text
const OF_EVENTS = {
  node_started: ["iniciou", "O processo está rodando. Primeiro, ele lê seu log."],
  node_stopped: ["parou", "O processo terminou normalmente."],
  cluster_formed: ["formou o cluster", "Todos os nós tinham discos vazios, e o de maior id criou o cluster."],
  cluster_joined: ["entrou no cluster", "Seu disco agora pertence ao cluster."],
  formation_waits:
      ["não consegue formar o cluster", "Nós novos só formam um se todos listarem os mesmos nós, em número ímpar."],
  node_joining: ["está entrando", "Ele copia o log, mas só conta para a maioria depois que um operador o adiciona."],
  peer_joining: ["vê o nó {node} entrando", "Esse nó recebe o log, mas ainda não vota."],
  add_member: [
    "propõe adicionar o nó {node}",
    "Esse nó está em dia. Ele passa a votar quando a maioria dos votantes antigos e a dos novos tiverem esta entrada."
  ],
  remove_member: [
    "propõe remover o nó {node}",
    "A entrada exige a maioria dos votantes antigos e a dos novos. Assim, os que ficam têm todas as anteriores."
  ],
  configuration_committed: [
    "conta os votantes {voters}",
    "A mudança foi efetivada. Muda um votante por vez, então toda maioria antiga tem um nó em comum com toda nova."
  ],
  not_a_voter: ["deixou a liderança", "Ele soube que não vota mais, e só quem vota pode liderar."],
  leader_disconnected:
      ["perdeu o líder", "A conexão com o líder caiu. Isso revela um processo morto em milissegundos."],
  leader_timeout: ["não ouve o líder", "O líder ficou em silêncio além do tempo limite dos heartbeats."],
  leader_lost_quorum: ["desistiu do líder", "O líder avisou que perdeu a maioria."],
  leader_left: ["perdeu o líder", "Ele soube que o líder deixou a liderança."],
  leader_stepped_down: ["deixou a liderança", "Ele não lidera mais. Suas chamadas esperam o próximo líder."],
  election_start:
      ["convocou eleição", "Bully: ele consulta os nós de id maior. Se nenhum puder liderar, ele é o candidato."],
  epoch_start: [
    "propõe a época {epoch}",
    "Ele pede que a maioria prometa, em disco, segui-lo. Isso impede que haja dois líderes ao mesmo tempo."
  ],
  epoch_adopted:
      ["escolheu o log", "Entre os logs da maioria, adotou o mais recente, que contém tudo o que já foi efetivado."],
  election_win: ["lidera", "A maioria tem o seu log e o segue. A partir de agora, ele atende chamadas."],
  leader_announce_received: ["segue o nó {leader}", "Ele soube quem lidera e envia suas chamadas para lá."],
  sync_adopted: ["está em dia", "Ele adotou o log do líder."],
  handover_asked: ["pede a liderança", "Ele tem id maior que o do líder e está em dia."],
  handover_started:
      ["vai passar a liderança", "As novas chamadas esperam o próximo líder, e as que estão em andamento terminam."],
  handover_sent:
      ["passou a liderança ao nó {target}", "Todas as suas chamadas foram respondidas. O outro nó é o próximo líder."],
  handover_received: ["assume", "O líder anterior passou a liderança, então não é preciso pré-votação."],
  prepared_aborted:
      ["descartou entradas em dúvida", "Elas nunca foram efetivadas, então nenhum cliente recebeu confirmação."],
  commit_decided: [
    "efetivou {range}", "A maioria tem estas entradas em disco. Elas são definitivas, e os clientes recebem a resposta."
  ],
  commit_learned: ["soube do commit", "O líder avisou que estas entradas foram efetivadas, então ele as aplica."],
  task_step: ["{step} {task}", "O líder aplicou a entrada do log que faz isso e responde ao cliente."],
  tasks_recovered:
      ["leu o disco", "Ele recuperou as tarefas das entradas que já tinha aplicado. As demais vêm depois."],
  task_requeued: ["devolveu {task}", "O lease venceu sem ack, então outro worker recebe a tarefa."],
  task_dead: ["desistiu de {task}", "A tarefa esgotou suas tentativas e virou uma dead letter."],
  tasks_requeued: ["devolveu mais {count}", "Venceram leases demais para mostrar cada tarefa."],
  tasks_dead: ["desistiu de mais {count}", "São dead letters demais para mostrar uma a uma."],
  request_cs: ["quer escrever", "Ricart e Agrawala: ele pede permissão a todos os nós."],
  reply_cs: ["autoriza o nó {to}", "Ele não quer escrever, ou seu pedido é mais recente."],
  mutex_deferred:
      ["faz o nó {from} esperar", "Ele está escrevendo, ou tem o pedido mais antigo. Responde ao terminar."],
  release_cs: ["escreveu", "Ele sai da seção crítica e responde a quem esperava."],
  time_sync: [
    "acertou o relógio", "Cristian: de cinco idas e voltas, vale a mais curta. O próximo líder parte desta estimativa."
  ],
  route: [
    "alcança o nó {target} via {via}",
    "A ligação direta está cortada ou lenta, então suas mensagens passam por outro nó."
  ],
  direct: ["alcança o nó {target} diretamente", "A ligação direta voltou a funcionar."],
  mailbox_push: ["guarda chamadas até haver líder", "Seus clientes esperam, em vez de receber um erro."],
  callers_sent_away: ["dispensa seus clientes", "Não consegue atendê-los, então eles devem tentar outro nó."],
  mailbox_deliver: ["repassa as chamadas guardadas", "Há um líder de novo, então os clientes recebem a resposta."],
  mailbox_push_to:
      ["guarda mensagem para o nó {target}", "Esse nó está inacessível. A mensagem fica guardada até ele voltar."],
  mailbox_deliver_to: ["repassa mensagens ao nó {target}", "Ficaram guardadas enquanto esse nó estava inacessível."],
};

// In meanings.js, the texts come after the algorithm and the rule.
/** @type {(english: Named<(string|number)[]>, portuguese: Named<string|string[]>) => [string, string][]} */
const pair = (english, portuguese) => Object.entries(portuguese).flatMap(([name,
  texts]) => [texts].flat().map((text, i) => /** @type {[string, string]} */ ([english[name][2 + i], text])));

// [English, Portuguese] for each text.
export const MEANINGS = [...pair(MESSAGES, OF_MESSAGES), ...pair(EVENTS, OF_EVENTS)];
