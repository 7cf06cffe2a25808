import{a,b,c}from"./chunk-BPDIMOAY.js";import"./chunk-R3TUWWBN.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
