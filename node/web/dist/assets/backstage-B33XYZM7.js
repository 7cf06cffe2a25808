import{a,b,c}from"./chunk-ZCNXR2PJ.js";import"./chunk-GEALIBKQ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
