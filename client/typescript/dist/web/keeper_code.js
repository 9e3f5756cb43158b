export {KEEPER_CODE} from "../node/keeper_code.js";
