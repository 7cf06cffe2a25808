import{a,b,c}from"./chunk-QSTNJAOQ.js";import"./chunk-N22HO5NP.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
