import{b as a}from"./chunk-NTTNFMQE.js";import"./chunk-T4LUG654.js";import"./chunk-VF7GSH6S.js";export{a as notificationsOf};
