import{b as a}from"./chunk-ZFAKP26G.js";import"./chunk-R7T3NOUK.js";import"./chunk-GEALIBKQ.js";export{a as notificationsOf};
